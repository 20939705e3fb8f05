// rhea/hub/hub.h: as in 3d9d9048
