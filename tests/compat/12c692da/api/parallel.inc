// rhea/parallel/layout.h: as in 51d3e38b

// rhea/parallel/schedule.h: as in ead3562

// rhea/parallel/sharded_optimizer.h: as in ead3562
