// Matmuls in which one side is as short as a LoRA rank. A general GEMM would copy the large operand into panels, which costs as
// much as multiplying it once, and would leave all threads but one idle. Sums are in fp32, and do not depend on the thread count.
#pragma once

#include <ATen/core/Tensor.h>

namespace rhea::ops::cpu {

// Tells whether skinny_gemm() takes a [m, k] times b [k, n], and is the fastest way to multiply them.
bool is_skinny(const at::Tensor& a, const at::Tensor& b);

// result = a b, rounded once to fp32 or bf16.
void skinny_gemm(const at::Tensor& a, const at::Tensor& b, const at::Tensor& result);

}  // namespace rhea::ops::cpu
