// Matmuls of fp32 activations with a frozen weight in int16, forward and backward. Both operands are quantized at each call
// (int16_kernels.h), so there is no second copy of the weight. The relative error is about 1.5e-4, a tenth of bf16's.
#pragma once

#include "rhea/ops/cpu/packed_gemm.h"
#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops::cpu {

// Whether this CPU has the kernels.
bool has_int16_gemm();

// Whether they are faster than fp32 here. Decided from the CPU's features, never by timing, so that runs are reproducible.
bool int16_gemm_is_faster();

// Computes a W^T + term if `transposed`, else a W + term. `a` and the term are fp32, as is the result; the weight has kernels.
// The result does not depend on the number of threads.
at::Tensor int16_gemm(const at::Tensor& a, const Weight& weight, bool transposed, const LowRankTerm* term = nullptr);

}  // namespace rhea::ops::cpu
