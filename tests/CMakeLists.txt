# The C++ programs of the tests, which pytest finds in bin/ by name. Most are compiled without optimization.
find_package(GTest REQUIRED)
file(REMOVE ${CMAKE_BINARY_DIR}/CTestTestfile.cmake) # with that of an older build, ctest would pass scripts without running them
rhea_precompiled_set(tests LEVEL 0 LINK GTest::gtest HEADERS ${light_headers} <gtest/gtest.h>)
rhea_precompiled_set(torch_tests LEVEL 0 LINK GTest::gtest torch::torch HEADERS ${light_headers} ${torch_headers} <gtest/gtest.h>)

# rhea_test_target(TARGET HEADERS targets...): compiles the target with the precompiled HEADERS, tests or torch_tests.
function(rhea_test_target target headers)
  set_target_properties(${target} PROPERTIES RHEA_LEVEL 0)
  target_link_libraries(${target} PRIVATE ${ARGN} rhea_options GTest::gtest)
  rhea_use_precompiled(${target} ${headers})
endfunction()

# rhea_runners(GROUP sources...): the C++ side of script tests. Each program is named after its source.
function(rhea_runners group)
  foreach(source ${ARGN})
    get_filename_component(name ${source} NAME_WE)
    rhea_grouped_program(${group} ${name} ${source})
  endforeach()
endfunction()

add_subdirectory(unit)
add_subdirectory(docs)
add_subdirectory(mock_cuda)
add_subdirectory(gpu)
add_subdirectory(other_cpu)

rhea_program_group(torch_runners LEVEL 0 PRECOMPILED torch_tests LINK rhea GTest::gtest)
rhea_runners(torch_runners
  fuzz/fuzz_checkpoint_runner.cpp fuzz/fuzz_state_runner.cpp parity/families_runner.cpp parity/gguf_runner.cpp parity/lora_runner.cpp
  parity/optimizer_runner.cpp parity/parity_runner.cpp parity/pretrained_runner.cpp parity/quantized_runner.cpp
  parity/sharded_runner.cpp e2e/ema_runner.cpp e2e/habits_runner.cpp e2e/own_key_runner.cpp e2e/replica_mesh_runner.cpp
  e2e/lost_round_runner.cpp e2e/own_objective_runner.cpp e2e/indexed_runner.cpp e2e/lost_vote_runner.cpp
  e2e/compute_writes_runner.cpp e2e/own_state_runner.cpp e2e/own_head_runner.cpp)

# Some of these read and write megabytes of JSON, so they are optimized.
rhea_program_group(light_runners LINK rhea_data rhea_config)
rhea_runners(light_runners
  e2e/line_editor_runner.cpp fuzz/fuzz_runner.cpp parity/chat_template_runner.cpp parity/hub_runner.cpp parity/record_runner.cpp
  parity/token_runner.cpp parity/tokenizer_runner.cpp)
add_dependencies(fuzz_runner rhea_pictures)
if(TARGET rhea_arrow)
  add_dependencies(record_runner rhea_arrow)
endif()

add_executable(assignment_runner parity/assignment_runner.cpp)
rhea_test_target(assignment_runner tests rhea_wire rhea_wire_messages)
add_executable(state_server_runner fuzz/state_server_runner.cpp ${CMAKE_SOURCE_DIR}/rhea/ft/replicas/wire_module.cpp)
rhea_test_target(state_server_runner tests rhea_lighthouse)
add_dependencies(state_server_runner rhea_wire_module)
add_library(no_flock MODULE e2e/no_flock.cpp)
add_library(faulty_storage MODULE e2e/faulty_storage.cpp)
target_link_libraries(faulty_storage PRIVATE ${CMAKE_DL_LIBS})
if(NOT RHEA_SANITIZE) # a sanitizer's runtime must be the first library
  add_library(fork_server MODULE harness/fork_server.cpp)
  target_link_libraries(fork_server PRIVATE rhea_options ${CMAKE_DL_LIBS})
  add_dependencies(core_tests fork_server)
endif()

# The family of examples/seed_oss.cpp. A program's own table of families takes the place of librhea.so's.
set(table ${CMAKE_SOURCE_DIR}/rhea/pretrained/families/families.cpp)
set(new_table ${CMAKE_CURRENT_BINARY_DIR}/new_family/families.cpp)
add_custom_command(OUTPUT ${new_table}
  COMMAND ${CMAKE_SOURCE_DIR}/.venv/bin/python ${CMAKE_CURRENT_SOURCE_DIR}/docs/add_family.py ${table} ${new_table}
  DEPENDS docs/add_family.py ${table})
add_library(new_family OBJECT ${CMAKE_SOURCE_DIR}/examples/seed_oss.cpp ${new_table})
rhea_test_target(new_family torch_tests rhea)
foreach(runner pretrained_runner gguf_runner)
  rhea_grouped_program(torch_runners new_family_${runner} parity/${runner}.cpp)
  target_link_libraries(new_family_${runner} PRIVATE new_family)
endforeach()

add_executable(flow_runner ${CMAKE_SOURCE_DIR}/recipes/flow.cpp)
rhea_test_target(flow_runner torch_tests rhea)

# pretrain_fault_tolerant with the other topology.
set(recipe ${CMAKE_SOURCE_DIR}/recipes/pretrain_fault_tolerant.cpp)
add_custom_command(OUTPUT flat_replica_runner.cpp DEPENDS ${recipe} COMMAND sed s/kHierarchical/kFlat/ ${recipe} > flat_replica_runner.cpp)
add_executable(flat_replica_runner flat_replica_runner.cpp)
rhea_test_target(flat_replica_runner torch_tests rhea)

# It replaces functions of libc, so it shares no program with other runners.
add_executable(sick_replica_runner e2e/sick_replica_runner.cpp)
rhea_test_target(sick_replica_runner torch_tests rhea ${CMAKE_DL_LIBS})

file(GLOB trainer_sources CONFIGURE_DEPENDS e2e/trainers/*.cpp)
rhea_unit(trainers_runner ${trainer_sources})
add_executable(trainers_runner ${unit})
rhea_test_target(trainers_runner torch_tests rhea)
