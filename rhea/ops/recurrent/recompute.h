// The ATen forms of the recurrent ops would keep dozens of fp32 intermediates per token for backward.
#pragma once

#include "rhea/ops/gradient.h"

namespace rhea::ops {

// Returns op(inputs). On a GPU it keeps only the inputs, and backward runs `op` again.
at::Tensor recompute_on_gpu(const char* name, at::TensorList inputs, const std::function<at::Tensor(at::TensorList)>& op);

}  // namespace rhea::ops
