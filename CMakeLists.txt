cmake_minimum_required(VERSION 3.25)
project(rhea VERSION 0.4.0 DESCRIPTION "Training large language models in C++ on libtorch" LANGUAGES C CXX)

if(NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
  message(FATAL_ERROR "Rhea supports only Linux, not ${CMAKE_SYSTEM_NAME}. See docs/installation.md.")
endif()

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

option(RHEA_BUILD_TESTS "Build the tests" ON)
set(RHEA_SANITIZE "" CACHE STRING "Sanitizers for our code, as -fsanitize takes them: address,undefined or thread")

set(CMAKE_CXX_COMPILER_LAUNCHER sh ${CMAKE_SOURCE_DIR}/cmake/compile.sh ${CMAKE_SOURCE_DIR})
find_program(CCACHE ccache)
if(CCACHE)
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
  add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
endif()
# g++ collects garbage only above twice this many KiB, which saves a tenth of its time.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=500000>)
set(CMAKE_LINK_DEPENDS_NO_SHARED ON) # an edit inside librhea.so relinks no program

if(SKBUILD) # pip is building the wheel: use torch and pyarrow from its build environment
  set(RHEA_PYTHON ${Python_EXECUTABLE})
endif()

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(jobs)
include(units)
include(torch)    # imported targets torch::torch and torch::fmt
include(arrow)    # imported targets arrow::arrow and arrow::parquet, where there is one
include(gloo)
include(download)
include(embed)
include(markdown_it)
include(xgrammar) # the static library xgrammar, where it could be downloaded
include(packages) # the other libraries as imported targets
include(xlsxwriter)
include(module)   # rhea_module()
include(programs) # rhea_program()
include(recipe_command)

add_subdirectory(rhea)
add_subdirectory(cli)
add_subdirectory(recipes)
if(RHEA_BUILD_TESTS)
  add_subdirectory(tests)
  add_subdirectory(benchmarks)
endif()
include(install)
