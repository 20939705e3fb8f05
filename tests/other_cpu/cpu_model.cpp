#include "cpu_model.h"

#include <cpuid.h>

#include <algorithm>
#include <array>

namespace other_cpu {
namespace {

constexpr auto kModels = std::to_array<CpuModel>({
    {.name = "zen2", .signature = 0x830f10, .is_amd = true},
    {.name = "zen3", .signature = 0xa00f11, .is_amd = true},
    {.name = "alderlake", .signature = 0x90672, .avx_vnni = true},
    {.name = "skylake", .signature = 0x50654, .avx512 = true},
    {.name = "icelake", .signature = 0x606a6, .avx512 = true, .avx512_vnni = true},
    {.name = "zen4", .signature = 0xa10f11, .is_amd = true, .avx512 = true, .avx512_vnni = true, .avx512_bf16 = true},
    {.name = "sapphirerapids",
     .signature = 0x806f8,
     .avx512 = true,
     .avx_vnni = true,
     .avx512_vnni = true,
     .avx512_bf16 = true,
     .amx = true},
});

constexpr std::uint32_t kFeatureLeaf = 7;
constexpr std::uint32_t kPaletteLeaf = 0x1d;
constexpr std::uint32_t kTileMatmulLeaf = 0x1e;

void set_bits(std::uint32_t& word, std::uint32_t bits, bool value) {
  word = value ? word | bits : word & ~bits;
}

void set_feature_flags(const CpuModel& model, Cpuid& answer) {
  constexpr std::uint32_t kAmx = (1U << 22) | (1U << 24) | (1U << 25);  // bf16, tiles, int8
  if (answer.subleaf == 0) {
    answer.eax = 1;  // the last subleaf
    set_bits(answer.ebx, bit_AVX512F | bit_AVX512DQ | bit_AVX512CD | bit_AVX512BW | bit_AVX512VL, model.avx512);
    set_bits(answer.ecx, bit_AVX512VNNI, model.avx512_vnni);
    set_bits(answer.edx, kAmx | bit_AVX512FP16, model.amx);  // oneDNN takes AMX only together with fp16
    // Whatever else the host has of AVX-512 is hidden.
    set_bits(answer.ebx, bit_AVX512IFMA, false);
    set_bits(answer.ecx, bit_AVX512VBMI | bit_AVX512VBMI2 | bit_AVX512BITALG | bit_AVX512VPOPCNTDQ, false);
  } else if (answer.subleaf == 1) {
    answer = {.leaf = answer.leaf, .subleaf = answer.subleaf};
    set_bits(answer.eax, bit_AVXVNNI, model.avx_vnni);
    set_bits(answer.eax, bit_AVX512BF16, model.avx512_bf16);
  }
}

void describe_tiles(Cpuid& answer) {
  if (answer.leaf == 0) {
    answer.eax = std::max(answer.eax, kTileMatmulLeaf);  // the last leaf
  } else if (answer.leaf == kPaletteLeaf && answer.subleaf == 0) {
    answer.eax = 1;  // the last palette
  } else if (answer.leaf == kPaletteLeaf && answer.subleaf == 1) {
    answer.eax = (1024U << 16) | 8192;  // bytes of a tile, and of all
    answer.ebx = (8U << 16) | 64;       // tiles, and bytes of a row
    answer.ecx = 16;                    // rows
  } else if (answer.leaf == kTileMatmulLeaf && answer.subleaf == 0) {
    answer.ebx = (64U << 8) | 16;  // bytes of a row, and rows
  }
}

}  // namespace

const CpuModel* find_model(std::string_view name) {
  const auto* found = std::ranges::find(kModels, name, &CpuModel::name);
  return found != kModels.end() ? found : nullptr;
}

Cpuid host_cpuid(std::uint32_t leaf, std::uint32_t subleaf) {
  Cpuid answer{.leaf = leaf, .subleaf = subleaf};
  __get_cpuid_count(leaf, subleaf, &answer.eax, &answer.ebx, &answer.ecx, &answer.edx);
  asm volatile("" : "+m"(answer) : : "memory");  // some compilers would move CPUID to where it traps again
  return answer;
}

void set_features(const CpuModel& model, Cpuid& answer) {
  if (answer.leaf == kFeatureLeaf) {
    set_feature_flags(model, answer);
  } else if (model.amx) {
    describe_tiles(answer);
  }
}

void set_vendor(const CpuModel& model, Cpuid& answer) {
  if (answer.leaf == 0) {
    answer.ebx = model.is_amd ? signature_AMD_ebx : signature_INTEL_ebx;
    answer.ecx = model.is_amd ? signature_AMD_ecx : signature_INTEL_ecx;
    answer.edx = model.is_amd ? signature_AMD_edx : signature_INTEL_edx;
  } else if (answer.leaf == 1) {
    answer.eax = model.signature;
  }
}

}  // namespace other_cpu
