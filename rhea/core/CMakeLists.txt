pkg_check_modules(crypto REQUIRED IMPORTED_TARGET GLOBAL libcrypto)
rhea_module(core HOT LINK PkgConfig::simdjson PkgConfig::utf8proc nlohmann_json::nlohmann_json ${CMAKE_DL_LIBS})
target_link_libraries(rhea_core PRIVATE PkgConfig::crypto)
