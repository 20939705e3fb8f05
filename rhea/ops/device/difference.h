// How far a GPU's result is from the CPU's.
#pragma once

#include <ATen/core/Tensor.h>

#include <string>

namespace rhea::ops {

struct Difference {
  std::string tensor;  // an op's output or a weight's gradient
  double error = 0;
  double tolerance = 0;

  bool is_tolerable() const { return error <= tolerance; }  // false for NaN
};

// Returns the L2 norm of the difference, relative to that of `expected`. The tensors may be on any device.
double relative_difference(const at::Tensor& found, const at::Tensor& expected);

// Returns normal fp32 values on the CPU, which depend only on the name.
at::Tensor check_values(const std::string& name, at::IntArrayRef shape);

}  // namespace rhea::ops
