#include "rhea/train/losses.h"
#include "rhea/train/objectives/objective.h"

namespace rhea {

std::vector<std::int64_t> count_labels(std::span<const Microbatch> microbatches, ProcessGroup& ranks) {
  return count_items(Objective(), microbatches, ranks);
}

StepTotals agree_on_step(const StepLosses& losses, const at::Tensor& gradient_norm, double seconds, const Layout& layout) {
  return compute_global_losses(losses, gradient_norm, seconds, layout);
}

}  // namespace rhea
