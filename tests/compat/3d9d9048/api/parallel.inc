// rhea/parallel/layout.h: as in ead3562

// rhea/parallel/schedule.h: as in ead3562

// rhea/parallel/sharded_optimizer.h: as in ead3562
