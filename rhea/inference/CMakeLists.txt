rhea_module(inference TORCH LINK rhea_models)
