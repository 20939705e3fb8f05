rhea_module(hub LINK rhea_core ${CMAKE_DL_LIBS})
target_link_libraries(rhea_hub PRIVATE PkgConfig::crypto)
# Only its headers: the library is loaded by the first download (http.cpp).
target_include_directories(rhea_hub PRIVATE ${curl_INCLUDE_DIRS})
