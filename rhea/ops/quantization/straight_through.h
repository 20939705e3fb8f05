// The straight-through estimator: computing with quantized weights, while the unquantized ones get the gradients.
#pragma once

#include "rhea/ops/linear.h"

namespace rhea::ops {

// Computes x quantized^T + bias, where `quantized` stands for the sum of `weight` and `addition`. Those get the gradients that
// they would get from linear() with the same x and the same gradient of y. The addition has no dropout and no magnitude.
at::Tensor straight_through_linear(const Recomputable& x, const Weight& quantized, const Weight& weight, const at::Tensor& bias,
                                   const LowRank* addition);

}  // namespace rhea::ops
