rhea_module(predict TORCH LINK rhea_serve)
