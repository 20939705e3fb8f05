// Matmuls in which one side is as short as a LoRA rank. A general GEMM would copy the large operand into panels, which costs as
// much as multiplying it once. Sums are in fp32, and do not depend on the thread count.
#pragma once

#include "rhea/ops/cpu/matmul/region.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops::cpu {

// Tells whether add_skinny_gemm() takes a b, or a b^T if `transposed`, and is the fastest way to multiply them.
bool is_skinny(const at::Tensor& a, const at::Tensor& b, bool transposed = false);

// Adds the tasks of result = a b, rounded once to fp32 or bf16.
void add_skinny_gemm(MatmulRegion& region, const MatrixView& a, const MatrixView& b, const MatrixView& result);

}  // namespace rhea::ops::cpu
