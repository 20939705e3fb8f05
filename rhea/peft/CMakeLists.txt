rhea_module(peft TORCH LINK rhea_models rhea_checkpoint rhea_tokenizers)
