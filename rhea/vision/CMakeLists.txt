rhea_module(vision TORCH COLD LINK rhea_models rhea_checkpoint rhea_data)

# librhea_pictures.so: the decoders, loaded at the first picture. It shares nothing with its host but interfaces.
file(GLOB sources CONFIGURE_DEPENDS module/*.cpp)
rhea_unit(pictures ${sources})
add_library(rhea_pictures MODULE ${unit})
set_target_properties(rhea_pictures PROPERTIES RHEA_LEVEL 2)
target_link_libraries(rhea_pictures PRIVATE rhea_options rhea_core PkgConfig::codecs)
target_compile_options(rhea_pictures PRIVATE -fvisibility=hidden)
target_link_options(rhea_pictures PRIVATE -Wl,--exclude-libs,ALL)
