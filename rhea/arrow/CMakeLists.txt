# librhea_arrow.so: the reader of Parquet and Arrow files, a module that rhea/data loads when it meets the first one, so that
# programs do not load Arrow (62 MB) for nothing. It shares nothing with its host but interfaces.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
rhea_unit(arrow ${sources})
add_library(rhea_arrow MODULE ${unit})
target_link_libraries(rhea_arrow PRIVATE rhea_options rhea_core arrow::parquet arrow::arrow)
target_compile_options(rhea_arrow PRIVATE -fvisibility=hidden)
target_link_options(rhea_arrow PRIVATE -Wl,--exclude-libs,ALL)
set_target_properties(rhea_arrow PROPERTIES INSTALL_RPATH ${RHEA_ARROW_LIBRARY_DIR})
