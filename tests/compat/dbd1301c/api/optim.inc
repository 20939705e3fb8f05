// rhea/optim/clip.h: as in ead3562

// rhea/optim/lr_schedule.h: as in 51d3e38b

// rhea/optim/named_tensor.h: as in ead3562

// rhea/optim/optimizer.h: as in 3d9d9048
