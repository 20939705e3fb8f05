// rhea/distributed/mesh.h: as in ead3562

// rhea/distributed/process_group.h: as in ead3562

// rhea/distributed/world.h: as in 3d9d9048
