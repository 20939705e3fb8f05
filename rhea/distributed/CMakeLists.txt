rhea_module(distributed TORCH COLD LINK rhea_config rhea_ops)
