// The inner loop of a gradient's norm.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea::ops::cpu {

// Sums `count` squares from element `first` on, in fp64 and in a fixed order. Requires contiguous values and has_kernels_for().
double sum_of_squares(const at::Tensor& values, std::int64_t first, std::int64_t count);

}  // namespace rhea::ops::cpu
