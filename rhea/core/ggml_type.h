// The number formats of GGUF files, as ggml numbers them. Those with more than one element a block are quantised: a block holds a
// few small integers and the scale that they share.
#pragma once

#include <cstdint>
#include <string_view>

namespace rhea {

enum class GgmlType : std::uint32_t {
  kF32 = 0,
  kF16 = 1,
  kQ4_0 = 2,
  kQ4_1 = 3,
  kQ5_0 = 6,
  kQ5_1 = 7,
  kQ8_0 = 8,
  kQ4_K = 12,
  kQ5_K = 13,
  kQ6_K = 14,
  kBF16 = 30,
  kMXFP4 = 39,
};

struct GgmlBlock {
  std::string_view name;      // "Q4_1"; empty for a type that Rhea does not read
  std::int64_t elements = 0;  // in a block
  std::int64_t bytes = 0;     // of a block
};

constexpr GgmlBlock ggml_block(GgmlType type) {
  switch (type) {
    case GgmlType::kF32: return {"F32", 1, 4};
    case GgmlType::kF16: return {"F16", 1, 2};
    case GgmlType::kBF16: return {"BF16", 1, 2};
    case GgmlType::kQ4_0: return {"Q4_0", 32, 18};
    case GgmlType::kQ4_1: return {"Q4_1", 32, 20};
    case GgmlType::kQ5_0: return {"Q5_0", 32, 22};
    case GgmlType::kQ5_1: return {"Q5_1", 32, 24};
    case GgmlType::kQ8_0: return {"Q8_0", 32, 34};
    case GgmlType::kQ4_K: return {"Q4_K", 256, 144};
    case GgmlType::kQ5_K: return {"Q5_K", 256, 176};
    case GgmlType::kQ6_K: return {"Q6_K", 256, 210};
    case GgmlType::kMXFP4: return {"MXFP4", 32, 17};
  }
  return {};
}

}  // namespace rhea
