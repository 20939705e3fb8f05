# rhea itself never sees libtorch; the programs in torch/ do, and are started by it.
file(GLOB cli_sources CONFIGURE_DEPENDS *.cpp own_recipe/*.cpp report/*.cpp)
list(REMOVE_ITEM cli_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
rhea_module_units(cli ${cli_sources})
add_library(rhea_cli STATIC ${units})
target_link_libraries(rhea_cli PUBLIC rhea_fault_tolerant_config rhea_data rhea_metrics)
set_target_properties(rhea_cli PROPERTIES RHEA_LEVEL ${RHEA_COLD_LEVEL})
add_executable(rhea-cli main.cpp)
set_target_properties(rhea-cli PROPERTIES OUTPUT_NAME rhea)
target_compile_definitions(rhea-cli PRIVATE RHEA_VERSION="${PROJECT_VERSION}")
include(commit)
target_link_libraries(rhea-cli PRIVATE rhea_cli rhea_commit)
add_dependencies(programs rhea-cli)

add_dependencies(programs rhea_wire_module)
add_dependencies(rhea-cli rhea_pictures)
if(TARGET rhea_arrow)
  add_dependencies(rhea-cli rhea_arrow)
endif()

foreach(name validate check doctor inspect export)
  rhea_program(${name} torch/${name}.cpp)
endforeach()
rhea_group_sources(rhea_programs torch/gpu_report.cpp torch/duration.cpp torch/inspect_step.cpp)

# The only program with gRPC in it.
add_executable(rhea-lighthouse lighthouse/main.cpp)
target_link_libraries(rhea-lighthouse PRIVATE rhea_cli rhea_wire)
add_dependencies(programs rhea-lighthouse)
set_property(GLOBAL APPEND PROPERTY RHEA_PROGRAMS rhea-lighthouse)

rhea_write_recipe_command(${CMAKE_BINARY_DIR}/recipe_command.txt
  COMPILER ${CMAKE_CXX_COMPILER} TORCH_DIR ${torch_dir} LIBRARY_DIR ${CMAKE_LIBRARY_OUTPUT_DIRECTORY}
  INCLUDE_DIRS ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
