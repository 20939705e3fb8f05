#include "rhea/train/losses.h"

#include <ATen/ops/zeros.h>

namespace rhea {

GlobalLosses compute_global_losses(const StepLosses& losses, const Layout& layout) {
  const StepTotals totals = compute_global_losses(losses, /*gradient_norm=*/at::zeros({}), /*seconds=*/0.0, layout);
  return {.mean = totals.loss, .max = totals.diverged_rank < 0 ? totals.max_loss : totals.loss};
}

StepTotals compute_global_losses(const StepLosses& losses, const at::Tensor& gradient_norm, double seconds,
                                 const Layout& layout) {
  return agree_on_step(losses, gradient_norm, seconds, layout);
}

}  // namespace rhea
