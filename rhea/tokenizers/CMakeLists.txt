rhea_module(tokenizers HOT LINK rhea_core PkgConfig::pcre2 PkgConfig::utf8proc PkgConfig::simdjson nlohmann_json::nlohmann_json)
target_link_libraries(rhea_tokenizers PRIVATE PkgConfig::crypto)
