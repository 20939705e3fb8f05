rhea_module(finetune TORCH LINK rhea_train rhea_eval)
