rhea_module(metrics LINK rhea_config)
