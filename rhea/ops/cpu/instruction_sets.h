// Which instruction sets our kernels are compiled for, and what the processor has beyond Highway's targets. Include it before
// hwy/foreach_target.h.
//
// ATEN_CPU_CAPABILITY=avx2 in the environment holds our kernels to AVX2, as it holds libtorch's: for tests of what older
// processors compute.
#pragma once

// Targets that this build leaves out (cmake/simd.cmake). Without AVX3, all kernels are held to AVX2 as above.
#ifndef RHEA_OMITTED_TARGETS
#define RHEA_OMITTED_TARGETS 0
#endif

// Always left out: vectors of unknown length, which cannot be kept in arrays, and sets that cost only compile time: what
// comes after AVX3 (a better set has a lower bit) is for integers and cryptography, and processors with SSSE3 alone are ancient.
// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): Highway reads it
#define HWY_DISABLED_TARGETS \
  (HWY_SVE | HWY_SVE2 | HWY_SVE_256 | HWY_SVE2_128 | HWY_RVV | (HWY_AVX3 - 1) | HWY_SSSE3 | RHEA_OMITTED_TARGETS)

namespace rhea::ops::cpu {

// Whether it multiplies bf16 numbers itself, with fp32 sums (AVX512-BF16).
bool multiplies_bfloat16();

// Whether it has vectors of 16 floats (AVX-512).
bool has_avx512();

// Whether it has a matrix unit for bf16 (AMX).
bool has_amx();

// Whether it also accumulates int16 dot products in one instruction (AVX512-VNNI).
bool has_avx512_vnni();

// Whether it has that instruction without AVX-512 (AVX-VNNI), as Intel's laptops do.
bool has_avx_vnni();

// Whether it accumulates int8 dot products in one instruction: VNNI, or Arm's sdot.
bool has_int8_dot();

// Whether it has Arm's bfdot.
bool has_arm_bfloat16();

// Returns whether the CPU has AVX-512 but this build has no kernels for it.
bool lacks_avx512_kernels();

}  // namespace rhea::ops::cpu
