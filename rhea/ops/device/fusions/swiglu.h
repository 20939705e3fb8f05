// SwiGLU where there is no CPU kernel: one fused kernel per direction on a GPU, else ATen ops.
#pragma once

#include <ATen/core/Tensor.h>

#include <vector>

namespace rhea::ops {

at::Tensor device_swiglu(const at::Tensor& gate, const at::Tensor& up);

// Returns the gradients of gate and up.
std::vector<at::Tensor> device_swiglu_backward(const at::Tensor& grad, const at::Tensor& gate, const at::Tensor& up);

}  // namespace rhea::ops
