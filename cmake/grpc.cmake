# gRPC and protobuf as the imported target grpc::grpc. pkg-config takes over a second for their graph of Abseil libraries, so it is
# asked twice. pkg_check_modules() would ask twenty times.
file(TIMESTAMP "${RHEA_GRPC_FILE}" installed_at)
if(NOT installed_at OR NOT installed_at STREQUAL RHEA_GRPC_INSTALLED_AT)
  pkg_get_variable(folder grpc++ pcfiledir) # which also searches CMAKE_PREFIX_PATH
  execute_process(COMMAND ${CMAKE_COMMAND} -E env --modify PKG_CONFIG_PATH=path_list_append:${folder}
                          ${PKG_CONFIG_EXECUTABLE} --cflags --libs grpc++ protobuf
                  OUTPUT_VARIABLE flags COMMAND_ERROR_IS_FATAL ANY)
  separate_arguments(flags UNIX_COMMAND "${flags}")
  set(RHEA_GRPC_FLAGS "${flags}" CACHE INTERNAL "")
  set(RHEA_GRPC_FILE ${folder}/grpc++.pc CACHE INTERNAL "")
  file(TIMESTAMP ${RHEA_GRPC_FILE} installed_at)
  set(RHEA_GRPC_INSTALLED_AT "${installed_at}" CACHE INTERNAL "")
endif()

add_library(grpc::grpc INTERFACE IMPORTED GLOBAL)
foreach(flag ${RHEA_GRPC_FLAGS})
  if(flag MATCHES "^-I(.+)")
    target_include_directories(grpc::grpc INTERFACE ${CMAKE_MATCH_1})
  elseif(flag MATCHES "^-L(.+)")
    target_link_directories(grpc::grpc INTERFACE ${CMAKE_MATCH_1})
  elseif(flag MATCHES "^-(l|Wl,|pthread)")
    target_link_libraries(grpc::grpc INTERFACE ${flag})
  else()
    target_compile_options(grpc::grpc INTERFACE ${flag})
  endif()
endforeach()
