rhea_module(pretrained TORCH COLD LINK rhea_models rhea_inference rhea_checkpoint rhea_peft rhea_hub rhea_chat rhea_data rhea_tokenizers
            rhea_metrics rhea_vision)
