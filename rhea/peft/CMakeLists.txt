rhea_module(peft TORCH COLD LINK rhea_models rhea_checkpoint rhea_tokenizers)
