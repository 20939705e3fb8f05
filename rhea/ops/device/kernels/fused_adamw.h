// adamw_step() on a GPU, in place: two launches per matrix with 8-bit moments, and one with fp32 moments.
#pragma once

#include "rhea/ops/adamw/adamw_step.h"

namespace rhea::ops {

// Needs can_fuse(kAdamWFusion, ...) for the weight, which must not be empty.
void fused_adamw_step(const AdamWTensors& tensors, const AdamWStep& step);

}  // namespace rhea::ops
