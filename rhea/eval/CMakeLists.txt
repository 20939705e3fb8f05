rhea_module(eval TORCH LINK rhea_models rhea_data rhea_distributed)
