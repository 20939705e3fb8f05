# Frozen programs of earlier releases: RELEASE/NAME.cpp becomes bin/RELEASE-NAME.
add_compile_options(-Wno-deprecated-declarations)
rhea_program_group(released_recipes LEVEL 0 PRECOMPILED torch_tests LINK rhea GTest::gtest)
file(GLOB recipes CONFIGURE_DEPENDS */*.cpp)
foreach(source ${recipes})
  string(REGEX REPLACE ".*/([^/]+)/([^/]+)\\.cpp$" "\\1-\\2" name ${source})
  string(REGEX REPLACE "\\.cpp$" "" own_headers ${source})
  if(IS_DIRECTORY ${own_headers}) # the group's unit would not find them
    add_executable(${name} ${source})
    rhea_test_target(${name} torch_tests rhea)
  else()
    rhea_grouped_program(released_recipes ${name} ${source})
  endif()
endforeach()

# Building these programs is the test: each names the declarations of a release's public headers.
file(GLOB declarations CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */api/declarations.cpp)
foreach(source ${declarations})
  string(REGEX REPLACE "/.*" "-declarations" name ${source})
  add_executable(${name} ${source})
  rhea_test_target(${name} torch_tests rhea)
  set_target_properties(${name} PROPERTIES LINK_DEPENDS_NO_SHARED OFF)
  if(TARGET arrow::arrow)
    target_include_directories(${name} SYSTEM PRIVATE $<TARGET_PROPERTY:arrow::arrow,INTERFACE_INCLUDE_DIRECTORIES>)
  endif()
endforeach()

add_executable(test_compat deprecated_test.cpp)
rhea_test_target(test_compat torch_tests rhea GTest::gtest_main)
