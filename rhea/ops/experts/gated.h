// The activation of a gated MLP and its gradient, for ops that keep their own tensors for backward.
#pragma once

#include "rhea/ops/gradient.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <vector>

namespace rhea::ops {

// KClampedSilu is gpt-oss's g sigmoid(1.702 g) (u + 1), where g = min(gate, 7) and u = clamp(up, -7, 7).
enum class GatedActivation : std::uint8_t { kSilu, kGeluTanh, kClampedSilu };

// Returns activation(gate) * up, and the gradients of gate and up. All tensors are contiguous.
at::Tensor gated_forward(GatedActivation activation, const at::Tensor& gate, const at::Tensor& up);
std::vector<at::Tensor> gated_backward(GatedActivation activation, const at::Tensor& grad, const at::Tensor& gate,
                                       const at::Tensor& up);

// KClampedSilu with its gradients, as swiglu() (activation.h).
Recomputable clamped_swiglu(const at::Tensor& gate, const at::Tensor& up);

}  // namespace rhea::ops
