# Highway includes the file of a kernel once for each instruction set, so it must be compiled alone.
file(GLOB kernels CONFIGURE_DEPENDS cpu/*.cpp */*_kernels.cpp)
set_source_files_properties(${kernels} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Fused multiply-adds would make quantized weights and moments depend on the CPU. With a precompiled header, g++ ignores the flag.
set_source_files_properties(cpu/scale_search.cpp adamw/adamw_kernels.cpp PROPERTIES
                            COMPILE_OPTIONS -ffp-contract=off SKIP_PRECOMPILE_HEADERS ON)
rhea_module(ops TORCH HOT LINK rhea_config PkgConfig::highway)
# NVRTC compiles these at run time.
foreach(name dequantize dropout swiglu)
  rhea_embed(${CMAKE_BINARY_DIR}/include/fusion_text/${name}.inc ${CMAKE_CURRENT_SOURCE_DIR}/device/fusions/${name}_kernel.h)
endforeach()
