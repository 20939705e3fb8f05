// adamw_step() for many matrices on one device. On a CPU they share one parallel region.
#pragma once

#include "rhea/ops/adamw/adamw_step.h"

#include <span>

namespace rhea::ops {

// A tensor is split into tasks of at least so many elements, which take about 100 microseconds.
inline constexpr std::int64_t kAdamWTaskElements = 1 << 16;

struct AdamWUpdate {
  AdamWTensors tensors;
  AdamWStep step;
};

void adamw_steps(std::span<const AdamWUpdate> updates);

}  // namespace rhea::ops
