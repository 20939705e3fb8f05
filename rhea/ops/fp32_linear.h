#pragma once

#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// linear(x.to(at::kFloat), weight), as logits need. Where both are bf16, the same products may be formed in bf16 instructions.
// Without gradients, a GPU rounds the weight to x's dtype instead of widening it.
at::Tensor fp32_linear(const at::Tensor& x, const Weight& weight);

}  // namespace rhea::ops
