# g++ 12 warns of std::string's own code: of -Wrestrict always (GCC bug 105651), of the two others where headers are precompiled.
set(RHEA_WARNINGS -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wno-restrict -Wno-stringop-overflow -Wno-array-bounds)

# Off for users: a newer compiler's warnings must not stop their build. run_tests.sh sets the environment variable. It only applies
# to a new build folder, because changing the flag recompiles everything.
set(werror_default "$ENV{RHEA_WERROR}")
if(EXISTS ${CMAKE_BINARY_DIR}/build.ninja)
  set(werror_default ON) # a configured folder without this option in its cache was compiled with -Werror
endif()
option(RHEA_WERROR "Treat compiler warnings as errors" ${werror_default})
if(RHEA_WERROR)
  list(APPEND RHEA_WARNINGS -Werror)
endif()

# Each file of ours includes the operators that it uses, not all 2,000. Projects that use an installation need not (torch.cmake).
target_compile_definitions(torch::torch INTERFACE AT_PER_OPERATOR_HEADERS)

# A target's optimization level is its property RHEA_LEVEL: 2 for HOT modules, 0 for tests, else the default.
option(RHEA_QUICK_BUILD "Optimize only the kernels and tokenizers, for shorter edit-and-test cycles" OFF)
set(RHEA_DEFAULT_LEVEL 1)
if(RHEA_QUICK_BUILD)
  set(RHEA_DEFAULT_LEVEL 0)
endif()
set(own_level $<TARGET_PROPERTY:RHEA_LEVEL>)

add_library(rhea_options INTERFACE)
target_compile_options(rhea_options INTERFACE ${RHEA_WARNINGS} $<$<CONFIG:Release>:-O$<IF:$<STREQUAL:${own_level},>,${RHEA_DEFAULT_LEVEL},${own_level}>>)
target_include_directories(rhea_options INTERFACE ${CMAKE_SOURCE_DIR})
target_link_libraries(rhea_options INTERFACE torch::fmt Threads::Threads)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  # Parsers see the same char values as on x86-64. The psabi notes concern code compiled before GCC 10.
  target_compile_options(rhea_options INTERFACE -fsigned-char -Wno-psabi)
endif()
if(RHEA_SANITIZE)
  # Under sanitizers g++ 12 takes std::regex for uninitialized (GCC's manual: -fsanitize gives false positives).
  target_compile_options(rhea_options INTERFACE -Wno-maybe-uninitialized -fsanitize=${RHEA_SANITIZE} -fno-omit-frame-pointer -g1 -fno-sanitize-recover=all)
  target_link_options(rhea_options INTERFACE -fsanitize=${RHEA_SANITIZE})
endif()

include(precompile)
rhea_precompiled_set(light HEADERS ${light_headers})
rhea_precompiled_set(torch LINK torch::torch HEADERS ${light_headers} ${torch_headers})

# rhea_module(NAME [TORCH] [HOT] [LINK targets...]): the folder's *.cpp files (and those of its sub-folders) become the static
# library rhea_NAME. HOT: its own loops take time, so it is optimised further; the others compile a quarter faster without that.
# A module that does not say TORCH does not see libtorch, so programs made of such modules start in a
# millisecond.
function(rhea_module name)
  cmake_parse_arguments(arg "TORCH;HOT" "" "LINK" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  file(GLOB loaded_at_run_time ${CMAKE_CURRENT_SOURCE_DIR}/module/*.cpp) # a library of its own
  list(REMOVE_ITEM sources ${loaded_at_run_time})
  if(NOT sources)
    add_library(rhea_${name} INTERFACE)
    target_link_libraries(rhea_${name} INTERFACE rhea_options ${arg_LINK})
    return()
  endif()
  add_library(rhea_${name} STATIC ${sources})
  target_link_libraries(rhea_${name} PUBLIC rhea_options ${arg_LINK})
  if(arg_HOT AND NOT (RHEA_QUICK_BUILD AND name MATCHES "^(chat|data)$"))
    set_target_properties(rhea_${name} PROPERTIES RHEA_LEVEL 2)
  endif()
  if(arg_TORCH)
    target_link_libraries(rhea_${name} PUBLIC torch::torch)
    rhea_use_precompiled(rhea_${name} torch)
    set_property(GLOBAL APPEND PROPERTY RHEA_TORCH_MODULES rhea_${name})
  else()
    rhea_use_precompiled(rhea_${name} light)
    set_property(GLOBAL APPEND PROPERTY RHEA_LIGHT_MODULES rhea_${name})
  endif()
endfunction()

# rhea_torch_program(NAME SOURCE targets...): a program that sees libtorch.
function(rhea_torch_program name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE ${ARGN})
  rhea_use_precompiled(${name} torch)
endfunction()

# rhea_program(NAME SOURCE): rhea-NAME, which people get: `ninja programs` builds all of them, and cmake --install installs them.
add_custom_target(programs)
function(rhea_program name source)
  rhea_torch_program(rhea-${name} ${source} rhea rhea_options)
  add_dependencies(programs rhea-${name})
  set_property(GLOBAL APPEND PROPERTY RHEA_PROGRAMS rhea-${name})
endfunction()

# rhea_test(MODULE [extra targets...]): tests/unit/MODULE/*_test.cpp become the program test_MODULE.
function(rhea_test module)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/unit/${module}/*.cpp)
  if(NOT sources)
    return()
  endif()
  add_executable(test_${module} ${sources})
  set_target_properties(test_${module} PROPERTIES RHEA_LEVEL 0 UNITY_BUILD OFF) # so that each test can have its own small_model()
  target_link_libraries(test_${module} PRIVATE rhea_${module} ${ARGN})
  get_property(torch_modules GLOBAL PROPERTY RHEA_TORCH_MODULES)
  if(rhea_${module} IN_LIST torch_modules)
    target_link_libraries(test_${module} PRIVATE seeded_gtest_main GTest::gtest)
    rhea_use_precompiled(test_${module} torch_tests)
  else()
    target_link_libraries(test_${module} PRIVATE GTest::gtest_main)
    rhea_use_precompiled(test_${module} tests)
  endif()
  add_test(NAME unit.${module} COMMAND test_${module} --gtest_brief=1)
  set_tests_properties(unit.${module} PROPERTIES WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} TIMEOUT 600)
endfunction()
