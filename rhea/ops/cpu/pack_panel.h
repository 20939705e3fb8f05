// Packs a part of a matmul's second factor in the order that the microkernels read (pack_kernels.h).
#pragma once

#include <ATen/core/Tensor.h>

namespace rhea::ops::cpu {

// b has contiguous rows or columns. It is fp32, or for a bf16 panel also bf16. An odd number of bf16 rows is padded with zeros.
void pack_panel(const at::Tensor& b, std::int64_t row, std::int64_t rows, std::int64_t column, std::int64_t columns, float* out);
void pack_panel(const at::Tensor& b, std::int64_t row, std::int64_t rows, std::int64_t column, std::int64_t columns,
                at::BFloat16* out);

// x.contiguous() for a matrix without history, many times faster if it is transposed.
at::Tensor contiguous_rows(const at::Tensor& x);

}  // namespace rhea::ops::cpu
