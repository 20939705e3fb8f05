// The matmul of activations and a weight, in bf16 or fp32, on CPUs with AVX512-BF16.
//
// The weight is packed 64 columns at a time, just before use, while the next columns are prefetched. A tile's sums stay in
// registers through the low-rank term and the rounding. Each sum is added in the order of k, so it depends neither on the other
// rows nor on the number of threads.
#pragma once

#include "rhea/ops/cpu/packed_gemm.h"

namespace rhea::ops::cpu {

// False for bf16 on a CPU with AMX, where oneDNN's microkernel is faster.
bool has_panel_gemm(at::ScalarType dtype);

// As packed_gemm(), for an `a` and a term's left factor with contiguous rows.
void panel_gemm(const at::Tensor& a, const at::Tensor& b, bool accumulate, const at::Tensor& c, const LowRankTerm* term);

}  // namespace rhea::ops::cpu
