#include "rhea/train/objectives/step_counts.h"

#include "rhea/parallel/pipeline.h"

#include <ATen/ops/zeros.h>

namespace rhea {

StepLosses count_step(const Objective& objective, std::span<const Microbatch> microbatches, at::Device device) {
  StepLosses losses;
  losses.metrics = zero_metrics(objective);
  losses.loss_sum = at::zeros({}, at::TensorOptions(at::kFloat).device(device));
  for (const Microbatch& microbatch : microbatches) {
    losses.tokens += microbatch.num_tokens();
    losses.computed_tokens += microbatch.num_computed();
    losses.valid_labels += objective.normalizer(microbatch);
  }
  return losses;
}

std::vector<const Microbatch*> with_items(std::span<const Microbatch> microbatches, std::span<const std::int64_t> items) {
  std::vector<const Microbatch*> found;
  for (std::size_t i = 0; i < microbatches.size(); ++i) {
    if (items[i] > 0) {
      found.push_back(&microbatches[i]);
    }
  }
  return found;
}

void report_once(StepLosses& losses, const Layout& layout) {
  if (layout.pipeline) {  // only its last rank has computed them
    layout.pipeline->group().all_reduce(losses.loss_sum, ReduceOp::kSum);
    losses.metrics = mean_metrics(losses.metrics, /*items=*/1, layout.pipeline->group());
  }
  losses.computed_tokens /= layout.model_parallel_size();
  if (layout.reports_loss()) {
    return;
  }
  losses.loss_sum.zero_();
  losses.valid_labels = losses.tokens = 0;
  for (auto& [name, sum] : losses.metrics) {
    sum = 0;
  }
}

}  // namespace rhea
