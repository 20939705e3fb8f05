add_subdirectory(lighthouse)
add_subdirectory(wire)
add_subdirectory(config)
rhea_module(replicas TORCH COLD FOLDERS groups replicas torchft finetune LINK rhea_finetune rhea_lighthouse rhea_fault_tolerant_config)
