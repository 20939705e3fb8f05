// Matrices as the blocks of GGUF files.
#pragma once

#include "rhea/core/ggml_type.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// Types that quantize() writes.
constexpr bool can_quantize(GgmlType type) {
  return type != GgmlType::kQ4_1 && type != GgmlType::kMXFP4 && !ggml_block(type).name.empty();
}

// rows [n, columns] of a floating dtype, on the CPU; columns fill whole blocks -> [n, bytes of a row] uint8. For Q8_0 and
// Q4_0, the bits are those of llama.cpp's Python package gguf. The other types search for their scales.
at::Tensor quantize(const at::Tensor& rows, GgmlType type);

// The same for a quantized type, but each value takes the level above or below it at random, so that its mean is the
// value. Small changes to values that lie on the levels then survive.
at::Tensor quantize_stochastically(const at::Tensor& rows, GgmlType type);

}  // namespace rhea::ops
