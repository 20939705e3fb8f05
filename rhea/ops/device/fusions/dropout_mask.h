// Dropout's mask where there is no CPU kernel. It has the hash of cpu/dropout_kernel.h, so every device drops the same elements.
#pragma once

#include "rhea/ops/dropout.h"

namespace rhea::ops {

// Returns a copy of x [rows, ...] whose dropped elements are 0. The others are not scaled. Throws Error unless each row has a
// key.
at::Tensor zero_dropped(const at::Tensor& x, const Dropout& options);

void check_row_keys(const at::Tensor& x, const Dropout& options);

}  // namespace rhea::ops
