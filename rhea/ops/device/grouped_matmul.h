// The matmuls of grouped_linear() in one launch each, on GPUs for which libtorch has that kernel.
#pragma once

#include "rhea/ops/weight.h"

#include <span>

namespace rhea::ops {

// x is [rows, in] and the weights are [groups, out, in]. The kernel is compared with the CPU on first use.
bool has_grouped_matmul(const at::Tensor& x, const Weight& weights);

// Multiplies each group of rows of x [rows, k] by its matrix of [groups, k, n].
at::Tensor grouped_matmul(const at::Tensor& x, const at::Tensor& matrices, std::span<const std::int64_t> counts);

// Returns [groups, out, in]: each group's grad^T x, rounded to bf16.
at::Tensor grouped_weight_gradient(const at::Tensor& grad, const at::Tensor& x, std::span<const std::int64_t> counts);

}  // namespace rhea::ops
