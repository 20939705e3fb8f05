include(simd)
file(GLOB_RECURSE candidates *.cpp)
set(kernels ${CMAKE_CURRENT_SOURCE_DIR}/cpu/instruction_sets.cpp)
foreach(source ${candidates})
  # Highway includes the file of a kernel once for each instruction set, so it must be compiled alone.
  file(STRINGS ${source} is_kernel REGEX "^#define HWY_TARGET_INCLUDE")
  if(is_kernel)
    list(APPEND kernels ${source})
  endif()
endforeach()
set_source_files_properties(${kernels} PROPERTIES COMPILE_DEFINITIONS "${simd_definitions}")
# Fused multiply-adds would make quantized weights and moments depend on the CPU. With a precompiled header, g++ ignores the flag.
set_source_files_properties(cpu/scale_search.cpp adamw/adamw_kernels.cpp PROPERTIES
                            COMPILE_OPTIONS -ffp-contract=off SKIP_PRECOMPILE_HEADERS ON)
rhea_module(ops TORCH HOT ALONE ${kernels} LINK rhea_config PkgConfig::highway)
rhea_precompiled_set(kernels LEVEL 2 LINK torch::torch PkgConfig::highway
                     HEADERS <algorithm> <array> <cmath> <functional> <span> <vector> <c10/util/BFloat16.h> ${simd_intrinsics})
rhea_use_precompiled(rhea_ops kernels)
# NVRTC compiles these at run time.
foreach(name dequantize dropout swiglu)
  rhea_embed(${CMAKE_BINARY_DIR}/include/fusion_text/${name}.inc ${CMAKE_CURRENT_SOURCE_DIR}/device/fusions/${name}_kernel.h)
endforeach()
foreach(name adamw decode vectors)
  rhea_embed(${CMAKE_BINARY_DIR}/include/fusion_text/${name}.inc ${CMAKE_CURRENT_SOURCE_DIR}/device/kernels/${name}_kernel.h)
endforeach()
rhea_embed(${CMAKE_BINARY_DIR}/include/fusion_text/arguments.inc ${CMAKE_CURRENT_SOURCE_DIR}/device/kernels/arguments.h)
