rhea_module(optim TORCH COLD LINK rhea_core rhea_ops)
