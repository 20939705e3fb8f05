// The mask of dropout from ATen's integer ops: the same hash as cpu/dropout_kernel.h, so every device drops the same elements.
#pragma once

#include "rhea/ops/dropout.h"

namespace rhea::ops {

// Returns a bool tensor of the shape and device of x: true where the element is dropped.
at::Tensor dropout_mask(const at::Tensor& x, const Dropout& options);

}  // namespace rhea::ops
