// Rows of frozen weights, plain or in ggml's blocks: unpacked, and multiplied in registers. No tensors here, as in
// rowwise_kernels.h.
#pragma once

#include "rhea/core/ggml_type.h"

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

struct WeightRows {
  const std::uint8_t* data;
  std::int64_t stride;   // bytes from row to row
  std::int64_t columns;  // of quantised types a multiple of their block's elements
};

struct WeightKernels {
  // Columns [first, first + count) of one row. `first` is a multiple of 32, and so is `count` unless the row ends there.
  void (*unpack_floats)(const std::uint8_t* row, std::int64_t first, std::int64_t count, float* out);
  void (*unpack_bfloat16s)(const std::uint8_t* row, std::int64_t first, std::int64_t count, at::BFloat16* out);

  // y[i][j] = x[i] . weight[j] for `count` rows of x and rows [begin, end) of the weight. Rows of x lie x_stride apart, at least
  // `columns` rounded up to a multiple of 32, with zeros at the end. A sum's bits depend on no other row of either.
  void (*multiply)(const WeightRows& weight, std::int64_t begin, std::int64_t end, const float* x, std::int64_t x_stride,
                   std::int64_t count, float* y, std::int64_t y_stride);
};

// Those for the best instruction set that this processor has.
const WeightKernels& weight_kernels(GgmlType type);

}  // namespace rhea::ops::cpu
