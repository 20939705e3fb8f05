// rhea/arrow/append_json.h: as in 3d9d9048
