rhea_module(eval TORCH LINK rhea_train)
