// rhea/checkpoint/manager.h: as in ead3562

// rhea/checkpoint/safetensors.h: as in ead3562

// rhea/checkpoint/step_folders.h: as in ead3562

// rhea/checkpoint/store.h: as in ead3562
