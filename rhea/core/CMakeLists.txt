rhea_module(core HOT LINK PkgConfig::simdjson PkgConfig::utf8proc ${CMAKE_DL_LIBS})
