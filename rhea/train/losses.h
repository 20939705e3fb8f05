// The loss of one step, all-reduced over the data-parallel ranks. A collective: every rank must call it.
#pragma once

#include "rhea/parallel/layout.h"
#include "rhea/train/step.h"

namespace rhea {

// All-reduces the loss together with everything else that run_optimizer_step() and advance() need, at no extra collective.
// `seconds` is TrainingClock::seconds(). `layout` may be a ProcessGroup.
StepTotals compute_global_losses(const StepLosses& losses, const at::Tensor& gradient_norm, double seconds, const Layout& layout);

}  // namespace rhea
