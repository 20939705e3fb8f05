// rhea/peft/adapter_folder.h: as in ead3562

// rhea/peft/dropout.h: as in ead3562

// rhea/peft/lora.h: as in ead3562

// rhea/peft/trainable_tokens.h: as in dbd1301c
