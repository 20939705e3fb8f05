# The instruction sets of the CPU kernels. Sets `simd_definitions` for rhea/ops/cpu/instruction_sets.h.
#
#   host  this machine's best, AVX2 and a scalar fallback. It runs on any x86-64 machine.
#   all   also SSE4 and AVX-512. The default for a wheel.
set(simd_default host)
if(SKBUILD)
  set(simd_default all)
endif()
set(RHEA_SIMD ${simd_default} CACHE STRING "The instruction sets of the CPU kernels: host or all")
if(NOT RHEA_SIMD MATCHES "^(host|all)$")
  set(given ${RHEA_SIMD})
  unset(RHEA_SIMD CACHE)
  message(FATAL_ERROR "RHEA_SIMD must be host or all, not ${given}")
endif()

set(simd_definitions "")
if(RHEA_SIMD STREQUAL "host" AND NOT CMAKE_CROSSCOMPILING)
  file(STRINGS /proc/cpuinfo cpu_flags REGEX "^flags" LIMIT_COUNT 1)
  if(cpu_flags MATCHES " avx512f")
    set(simd_definitions RHEA_OMITTED_TARGETS=HWY_SSE4)
  elseif(cpu_flags MATCHES " avx2")
    set(simd_definitions "RHEA_OMITTED_TARGETS=(HWY_SSE4|HWY_AVX3)")
  endif()
endif()

if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  set(simd_intrinsics <immintrin.h>)
endif()
