// Matmuls of int16 activations with weights in ggml's quantized blocks, for inference. Each group of 32 products is summed
// exactly in int32 and the groups are added in order, so a row of the result is bitwise independent of the other rows.
#pragma once

#include "rhea/ops/cpu/weight_kernels.h"

#include <cstdint>

namespace rhea::ops::cpu {

// 32 activations in steps of 1/32767 of the largest.
struct ActivationGroup {
  std::int16_t steps[32];  // each four in the order 0, 2, 1, 3, as the weights are widened
  float scale;             // NaN if an activation is not finite
  float sum;               // of the rounded activations
};

struct QuantizedKernels {
  // A thread's share of the weight's rows should be a multiple of this.
  static constexpr std::int64_t kRowMultiple = 32;

  // Quantizes one row of `columns` activations, a multiple of 32. Group g goes to out[g * out_stride].
  void (*quantize)(const float* x, std::int64_t columns, ActivationGroup* out, std::int64_t out_stride);
  // Computes y[i][j] = x[i] . weight[j] for i < count and j in [begin, end). Group g of row i is x[g * count + i].
  void (*multiply)(const WeightRows& weight, std::int64_t begin, std::int64_t end, const ActivationGroup* x, std::int64_t count,
                   float* y, std::int64_t y_stride);
};

// Returns the kernels for this CPU, or null if the type is not quantized or the CPU has no supported SIMD instructions.
const QuantizedKernels* quantized_kernels(GgmlType type, bool allows_vnni);

}  // namespace rhea::ops::cpu
