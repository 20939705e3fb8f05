// The number formats in which a CPU multiplies matrices. Sums are always in fp32.
#pragma once

#include <cstdint>
#include <optional>

namespace rhea::ops {

// The relative error of a product is about 1.5e-4 in int16, 2e-3 in bf16, and 1e-2 in int8 (cpu/matmul/quantize_rows.h).
enum class MatmulFormat : std::uint8_t { kFloat32, kBFloat16, kInt16, kInt8 };

// A narrower model spends what integers gain on quantizing its activations.
inline constexpr std::int64_t kLeastIntegerWidth = 256;

// The integer formats of a frozen weight. Without one, it is multiplied in the dtype of the activations.
struct IntegerFormats {
  std::optional<MatmulFormat> forward = {};
  std::optional<MatmulFormat> backward = {};
  // If false, inference takes int16 instead of int8, and multiplies a few rows by the weight as it is stored.
  bool is_for_inference = false;
};

}  // namespace rhea::ops
