# The recipes of examples/, as the programs example_NAME. Precompiled headers would hide a missing include.
rhea_program_group(example_recipes LEVEL 0 LINK rhea)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/examples/recipes/*.cpp)
foreach(source ${sources} ${CMAKE_SOURCE_DIR}/recipes/llama.cpp)
  get_filename_component(name ${source} NAME_WE)
  rhea_grouped_program(example_recipes example_${name} ${source})
endforeach()
