rhea_module(optim TORCH HOT LINK rhea_core rhea_ops)
