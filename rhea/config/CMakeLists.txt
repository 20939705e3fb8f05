rhea_module(config COLD LINK rhea_core PkgConfig::tomlplusplus yaml-cpp)
