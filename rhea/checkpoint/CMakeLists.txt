rhea_module(checkpoint TORCH COLD LINK rhea_optim rhea_distributed rhea_metrics)
