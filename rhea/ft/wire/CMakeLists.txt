# torchft's protocol. The wheel of libtorch has headers of another protobuf, so nothing here may see libtorch.
find_program(PROTOC protoc REQUIRED)
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
include(grpc)

set(proto ${CMAKE_CURRENT_SOURCE_DIR}/torchft.proto)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/torchft)
set(messages ${generated}.pb.cc ${generated}.pb.h ${generated}.grpc.pb.cc ${generated}.grpc.pb.h)
add_custom_command(OUTPUT ${messages} DEPENDS ${proto} VERBATIM
  COMMAND ${PROTOC} -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR} --grpc_out=${CMAKE_CURRENT_BINARY_DIR}
          --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} ${proto})

rhea_write_unit(wire_messages "#include <torchft.pb.cc>\n#include <torchft.grpc.pb.cc>\n")
add_library(rhea_wire_messages STATIC ${unit} ${generated}.pb.h ${generated}.grpc.pb.h)
target_include_directories(rhea_wire_messages SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(rhea_wire_messages PUBLIC grpc::grpc)
target_compile_options(rhea_wire_messages PRIVATE $<$<CONFIG:Release>:-O${RHEA_COLD_LEVEL}>)

file(GLOB sources CONFIGURE_DEPENDS *.cpp module/*.cpp)
rhea_unit(wire ${sources})
add_library(rhea_wire OBJECT ${unit})
target_link_libraries(rhea_wire PUBLIC rhea_lighthouse PRIVATE rhea_wire_messages PkgConfig::httplib)
set_target_properties(rhea_wire PROPERTIES RHEA_LEVEL ${RHEA_COLD_LEVEL})
target_compile_options(rhea_wire PRIVATE -fvisibility=hidden)

# librhea_wire.so (wire.h). It shares nothing with its host but interfaces.
add_library(rhea_wire_module MODULE)
set_target_properties(rhea_wire_module PROPERTIES OUTPUT_NAME rhea_wire)
target_link_libraries(rhea_wire_module PRIVATE rhea_wire)
target_link_options(rhea_wire_module PRIVATE -Wl,--exclude-libs,ALL)
