# The libraries from Debian or conda-forge, each as an imported target. All are required; tools/setup.sh installs them.
find_package(PkgConfig REQUIRED)

# Makes PkgConfig::NAME of a library that Debian ships compiled, and conda-forge as headers only.
function(rhea_library_or_headers name module header)
  pkg_check_modules(${name} QUIET IMPORTED_TARGET ${module})
  if(NOT ${name}_FOUND)
    find_path(${name}_headers ${header} REQUIRED)
    add_library(PkgConfig::${name} INTERFACE IMPORTED)
    target_include_directories(PkgConfig::${name} INTERFACE ${${name}_headers})
  endif()
endfunction()

rhea_library_or_headers(tomlplusplus tomlplusplus toml++/toml.h)
rhea_library_or_headers(httplib cpp-httplib httplib.h)
pkg_check_modules(simdjson REQUIRED IMPORTED_TARGET simdjson)
pkg_check_modules(pcre2 REQUIRED IMPORTED_TARGET libpcre2-8)
pkg_check_modules(utf8proc REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(xxhash REQUIRED libxxhash)  # only its header is used
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(highway REQUIRED IMPORTED_TARGET libhwy)
pkg_check_modules(codecs REQUIRED IMPORTED_TARGET libjpeg libpng libtiff-4>=4.5 libwebp libwebpdemux)
pkg_check_modules(edit REQUIRED libedit)
pkg_check_modules(curl REQUIRED libcurl)  # only its headers are used: rhea/hub loads it when it is needed
find_package(yaml-cpp REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(ZLIB REQUIRED)
find_package(BZip2 REQUIRED)
find_package(Threads REQUIRED)
