# An .xlsx file is a ZIP archive of XML parts.
pkg_check_modules(libzip REQUIRED IMPORTED_TARGET GLOBAL libzip)
pkg_check_modules(pugixml REQUIRED IMPORTED_TARGET GLOBAL pugixml)
rhea_module(data HOT LINK rhea_chat rhea_config rhea_hub PkgConfig::simdjson PkgConfig::zstd ZLIB::ZLIB BZip2::BZip2
            PkgConfig::libzip PkgConfig::pugixml yaml-cpp)
