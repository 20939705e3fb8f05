rhea_module(parallel TORCH LINK rhea_models rhea_distributed rhea_optim)
