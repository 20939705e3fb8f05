// The kinds of CPU that can be emulated, and their answers to CPUID.
#pragma once

#include <cstdint>
#include <string_view>

namespace other_cpu {

struct CpuModel {
  std::string_view name;
  std::uint32_t signature = 0;  // family, model and stepping
  bool is_amd = false;
  bool avx512 = false;  // which is not emulated: the host must have it
  bool avx_vnni = false;
  bool avx512_vnni = false;
  bool avx512_bf16 = false;
  bool amx = false;
};

struct Cpuid {
  std::uint32_t leaf = 0;
  std::uint32_t subleaf = 0;
  std::uint32_t eax = 0;
  std::uint32_t ebx = 0;
  std::uint32_t ecx = 0;
  std::uint32_t edx = 0;
};

// Returns null for an unknown name.
const CpuModel* find_model(std::string_view name);

// Returns the host's answer, or zeros for a leaf that it lacks. CPUID must not trap meanwhile.
Cpuid host_cpuid(std::uint32_t leaf, std::uint32_t subleaf);

// These turn the host's answer into the model's.
void set_features(const CpuModel& model, Cpuid& answer);
void set_vendor(const CpuModel& model, Cpuid& answer);

}  // namespace other_cpu
