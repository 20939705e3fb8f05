rhea_module(parallel TORCH COLD LINK rhea_models rhea_distributed rhea_optim rhea_peft)
