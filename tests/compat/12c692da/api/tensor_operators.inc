// rhea/tensor_operators.h: as in 3d9d9048
