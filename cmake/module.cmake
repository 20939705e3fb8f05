# g++ 12 warns of std::string's own code: of -Wrestrict always (GCC bug 105651), of the two others where headers are precompiled.
set(RHEA_WARNINGS -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wno-restrict -Wno-stringop-overflow -Wno-array-bounds)

# Off by default: a newer compiler's warnings must not stop a user's build. A test fails on them instead (compile.sh).
option(RHEA_WERROR "Treat compiler warnings as errors" $ENV{RHEA_WERROR})
if(RHEA_WERROR)
  list(APPEND RHEA_WARNINGS -Werror)
endif()

# Each file of ours includes the operators that it uses, not all 2,000. Projects that use an installation need not (torch.cmake).
target_compile_definitions(torch::torch INTERFACE AT_PER_OPERATOR_HEADERS)

# A target's optimization level is its property RHEA_LEVEL: 2 for hot code, the cold level for code that only sets up or calls
# other code, 0 for tests, else the default. Each level compiles about a quarter faster than the next.
option(RHEA_QUICK_BUILD "Optimize only the kernels and tokenizers, for shorter edit-and-test cycles" OFF)
set(RHEA_DEFAULT_LEVEL 1)
set(RHEA_COLD_LEVEL g)
if(RHEA_QUICK_BUILD)
  set(RHEA_DEFAULT_LEVEL 0)
  set(RHEA_COLD_LEVEL 0)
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
rhea_precompiled_set(torch LEVEL ${RHEA_COLD_LEVEL} LINK torch::torch nlohmann_json::nlohmann_json
                     HEADERS ${light_headers} ${torch_headers} <nlohmann/json.hpp>)

# Compiles the sources that read the training config as cold code, and all others too if IS_COLD. Only cold sources that include
# libtorch get its precompiled headers.
function(rhea_set_cold_sources target is_cold)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    rhea_find_unit_includes(${source})
    if(is_cold OR unit_header_config IN_LIST includes)
      set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Release>:-O${RHEA_COLD_LEVEL}>)
      if(ATen/core/Tensor.h IN_LIST includes)
        rhea_use_precompiled(${target} torch)
        continue()
      endif()
    endif()
    set_property(SOURCE ${source} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
  endforeach()
endfunction()

# rhea_module(NAME [TORCH] [HOT | COLD] [FOLDERS folders...] [ALONE sources...] [LINK targets...]): the *.cpp files below the current
# folder, or below FOLDERS, become the static library rhea_NAME.
#   TORCH  it sees libtorch. Programs made of the other modules start in a millisecond.
#   HOT    its own loops take time.
#   COLD   it leaves the loops over weights and text to other modules.
#   ALONE  sources that cannot share a unit.
function(rhea_module name)
  cmake_parse_arguments(arg "TORCH;HOT;COLD" "" "FOLDERS;ALONE;LINK" ${ARGN})
  if(NOT arg_FOLDERS)
    set(arg_FOLDERS ${CMAKE_CURRENT_SOURCE_DIR})
  endif()
  list(TRANSFORM arg_FOLDERS APPEND /*.cpp OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${patterns})
  file(GLOB loaded_at_run_time module/*.cpp) # a library of its own
  list(REMOVE_ITEM sources ${loaded_at_run_time} ${arg_ALONE})
  rhea_module_units(${name} ${sources})
  add_library(rhea_${name} STATIC ${units} ${arg_ALONE})
  target_link_libraries(rhea_${name} PUBLIC rhea_options ${arg_LINK})
  if(arg_HOT AND NOT (RHEA_QUICK_BUILD AND name MATCHES "^(chat|data)$"))
    set_target_properties(rhea_${name} PROPERTIES RHEA_LEVEL 2)
    set_property(GLOBAL APPEND PROPERTY RHEA_HOT_MODULES rhea_${name})
  else()
    rhea_set_cold_sources(rhea_${name} ${arg_COLD})
  endif()
  if(arg_TORCH)
    target_link_libraries(rhea_${name} PUBLIC torch::torch)
    set_property(GLOBAL APPEND PROPERTY RHEA_TORCH_MODULES rhea_${name})
  else()
    set_property(GLOBAL APPEND PROPERTY RHEA_LIGHT_MODULES rhea_${name})
  endif()
endfunction()
