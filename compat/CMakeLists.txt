# The deprecated functions are part of librhea.so and of no module.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*.cpp)
rhea_unit(compat ${sources})
add_library(rhea_compat OBJECT ${unit})
target_include_directories(rhea_compat PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rhea_compat PRIVATE rhea_options torch::torch nlohmann_json::nlohmann_json)
# g++ 12 takes the inactive members of a copied std::variant for uninitialized.
target_compile_options(rhea_compat PRIVATE -Wno-deprecated-declarations -Wno-maybe-uninitialized)
set_target_properties(rhea_compat PROPERTIES RHEA_LEVEL ${RHEA_COLD_LEVEL})
rhea_use_precompiled(rhea_compat torch)
target_sources(rhea PRIVATE $<TARGET_OBJECTS:rhea_compat>)
