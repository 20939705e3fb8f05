add_library(seeded_gtest_main OBJECT seeded_main.cpp)
rhea_test_target(seeded_gtest_main torch_tests torch::torch)

# The sources in MODULE/ become the program test_MODULE. A module with libtorch is tested in librhea.so, so that an edit relinks
# no test.
get_property(torch_modules GLOBAL PROPERTY RHEA_TORCH_MODULES)
file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*_test.cpp)
list(TRANSFORM modules REPLACE "/.*" "")
list(REMOVE_DUPLICATES modules)
set(borrowed_by_parallel distributed/ranks.cpp)
foreach(module ${modules})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${module}/*.cpp)
  rhea_unit(test_${module} ${sources} ${borrowed_by_${module}})
  add_executable(test_${module} ${unit})
  if(rhea_${module} IN_LIST torch_modules)
    rhea_test_target(test_${module} torch_tests seeded_gtest_main $<LINK_ONLY:rhea> torch::torch)
  else()
    rhea_test_target(test_${module} tests rhea_${module} GTest::gtest_main)
  endif()
endforeach()
include(simd)
target_compile_definitions(test_ops PRIVATE ${simd_definitions})
target_link_libraries(test_ops PRIVATE PkgConfig::highway)

# What the core tier needs.
list(TRANSFORM modules PREPEND test_ OUTPUT_VARIABLE unit_tests)
add_custom_target(core_tests DEPENDS programs ${unit_tests})
