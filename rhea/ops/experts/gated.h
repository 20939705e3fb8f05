// The activation of a gated MLP and its gradient, for ops that keep their own tensors for backward.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <vector>

namespace rhea::ops {

// Internal.
enum class GatedActivation : std::uint8_t { kSilu, kGeluTanh };

// Internal: returns activation(gate) * up, and the gradients of gate and up. All tensors are contiguous.
at::Tensor gated_forward(GatedActivation activation, const at::Tensor& gate, const at::Tensor& up);
std::vector<at::Tensor> gated_backward(GatedActivation activation, const at::Tensor& grad, const at::Tensor& gate,
                                       const at::Tensor& up);

}  // namespace rhea::ops
