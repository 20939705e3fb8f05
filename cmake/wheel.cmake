# Parts of the installation that only the wheel has (pyproject.toml).
if(NOT TARGET rhea_arrow)
  message(FATAL_ERROR "The wheel needs the pyarrow package in the build environment.")
endif()

# The launcher rejects any other torch version.
file(STRINGS ${torch_dir}/version.py version_line REGEX "^__version__")
string(REGEX MATCH "[0-9][^+'\"]*" torch_release "${version_line}")
file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/install/torch_version.txt CONTENT "${torch_release}\n")
install(FILES ${CMAKE_BINARY_DIR}/install/torch_version.txt DESTINATION share/rhea)

# rhea/hub opens libcurl with dlopen, which auditwheel cannot see. This empty module links libcurl so that it gets bundled, and is
# loaded on systems that have none.
file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/curl_module.c CONTENT "")
add_library(rhea_curl MODULE ${CMAKE_BINARY_DIR}/curl_module.c)
target_link_options(rhea_curl PRIVATE -Wl,--no-as-needed)
target_link_libraries(rhea_curl PRIVATE ${curl_LINK_LIBRARIES})
add_dependencies(programs rhea_curl)
install(TARGETS rhea_curl LIBRARY DESTINATION lib)
