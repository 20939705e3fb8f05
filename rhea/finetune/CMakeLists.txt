rhea_module(finetune TORCH COLD LINK rhea_train rhea_eval)
