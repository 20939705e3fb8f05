// The loss of one step, all-reduced over the data-parallel ranks. Both overloads are collectives: every rank must call them.
#pragma once

#include "rhea/parallel/layout.h"
#include "rhea/train/step.h"

namespace rhea {

struct GlobalLosses {
  double mean = 0.0;  // token mean over all microbatches and ranks; NaN if the step has no target
  double max = 0.0;   // the largest token mean of a single rank; ranks without targets do not count
};

// All-reduces the loss alone, for example to log an auxiliary loss. `layout` may be a ProcessGroup.
GlobalLosses compute_global_losses(const StepLosses& losses, const Layout& layout);

// All-reduces the loss together with everything else that run_optimizer_step() and advance() need, at no extra collective.
// `seconds` is TrainingClock::seconds().
StepTotals compute_global_losses(const StepLosses& losses, const at::Tensor& gradient_norm, double seconds, const Layout& layout);

}  // namespace rhea
