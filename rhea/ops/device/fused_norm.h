// libtorch's fused norms on a GPU. They need weights in the dtype of x, so fp32 weights and their gradients are rounded to it.
#pragma once

#include "rhea/ops/gradient.h"

namespace rhea::ops {

// As in norm.h, for arguments that have been checked.
Recomputable fused_rms_norm(const at::Tensor& x, const at::Tensor& weight, double eps);
Recomputable fused_layer_norm(const at::Tensor& x, const at::Tensor& weight, const at::Tensor& bias, double eps);

}  // namespace rhea::ops
