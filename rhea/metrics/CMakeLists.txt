rhea_module(metrics COLD LINK rhea_config)
