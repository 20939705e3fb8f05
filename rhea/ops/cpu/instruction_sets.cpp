#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/targets.h>

#include <sys/auxv.h>

#include <cstdlib>
#include <string_view>

namespace rhea::ops::cpu {
namespace {

constexpr bool kOmitsAvx512 = (RHEA_OMITTED_TARGETS & HWY_AVX3) != 0;

// Before any kernel is chosen: while the program is loaded.
const bool held_to_avx2 = [] {
  const char* capability = std::getenv("ATEN_CPU_CAPABILITY");
  const bool held = kOmitsAvx512 || (capability != nullptr && std::string_view(capability) == "avx2");
  if (held) {
    hwy::DisableTargets(HWY_AVX2 - 1);  // the better a target, the lower its bit
  }
  return held;
}();

}  // namespace

#if defined(__x86_64__)
bool multiplies_bfloat16() {
  static const bool supported = !held_to_avx2 && __builtin_cpu_supports("avx512bf16");
  return supported;
}

bool has_avx512() {
  static const bool supported = !held_to_avx2 && __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw") &&
                                __builtin_cpu_supports("avx512vl") && __builtin_cpu_supports("avx512dq");
  return supported;
}

bool has_avx512_vnni() {
  static const bool supported = has_avx512() && __builtin_cpu_supports("avx512vnni");
  return supported;
}

bool has_avx_vnni() {
  static const bool supported = !__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avxvnni");
  return supported;
}

bool has_amx() {
  static const bool supported = multiplies_bfloat16() && __builtin_cpu_supports("amx-bf16");
  return supported;
}

bool has_int8_dot() {
  return has_avx512_vnni() || has_avx_vnni();
}

bool lacks_avx512_kernels() {
  return kOmitsAvx512 && __builtin_cpu_supports("avx512bw");
}
#else
bool has_int8_dot() {
  return (getauxval(AT_HWCAP) & HWCAP_ASIMDDP) != 0;
}

bool has_arm_bfloat16() {
  return (getauxval(AT_HWCAP2) & HWCAP2_BF16) != 0;
}

bool lacks_avx512_kernels() {
  return false;
}

bool has_avx_vnni() {
  return false;
}

bool has_amx() {
  return false;
}

bool multiplies_bfloat16() {
  return false;
}

bool has_avx512() {
  return false;
}

bool has_avx512_vnni() {
  return false;
}
#endif

}  // namespace rhea::ops::cpu
