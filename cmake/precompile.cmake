# Precompiled headers. A set costs as much as it saves in about five units.
option(RHEA_PRECOMPILE "Precompile what most files include. OFF shows which #include a file lacks" ON)

set(light_headers <algorithm> <array> <chrono> <cstdint> <filesystem> <functional> <future> <map> <memory> <optional> <set> <span>
    <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector> <fmt/format.h> <fmt/ranges.h>)
set(torch_headers <ATen/core/Tensor.h> <ATen/TensorOperators.h> <ATen/Parallel.h> <c10/core/GradMode.h>)

file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/precompiled.cpp CONTENT "")

# A set of headers needs a target with the flags of those that use it, and a target needs a source. Use a set only at its own
# optimization LEVEL: g++ crashes where the flags differ.
function(rhea_precompiled_set name)
  cmake_parse_arguments(arg "" "LEVEL" "LINK;HEADERS" ${ARGN})
  if(RHEA_PRECOMPILE)
    add_library(precompiled_${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/precompiled.cpp)
    target_link_libraries(precompiled_${name} PRIVATE rhea_options ${arg_LINK})
    target_precompile_headers(precompiled_${name} PRIVATE ${arg_HEADERS})
    set_target_properties(precompiled_${name} PROPERTIES RHEA_LEVEL "${arg_LEVEL}")
  endif()
endfunction()

function(rhea_use_precompiled target name)
  if(NOT RHEA_PRECOMPILE)
    return()
  endif()
  target_precompile_headers(${target} REUSE_FROM precompiled_${name})
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "EXECUTABLE")  # compiled as libraries are, or g++ refuses the headers
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIC)
  endif()
endfunction()
