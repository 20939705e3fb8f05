rhea_module(core HOT LINK PkgConfig::simdjson PkgConfig::utf8proc nlohmann_json::nlohmann_json ${CMAKE_DL_LIBS})
