#include "rhea/train/validate.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/model.h"
#include "rhea/parallel/layout.h"
#include "rhea/train/microbatch.h"
#include "rhea/train/step.h"

#include <c10/core/GradMode.h>

#include <chrono>

namespace rhea {

std::optional<ValidationResult> validate(Model& model, DataLoader& loader, std::int64_t max_steps, const Layout& layout,
                                         at::Device device) {
  return validate(model, loader, max_steps, layout, device, Objective());
}

std::optional<ValidationResult> validate(Model& model, DataLoader& loader, std::int64_t max_steps, const Layout& layout,
                                         at::Device device, const Objective& objective) {
  const c10::NoGradGuard no_grad;
  ProcessGroup& ranks = *layout.ranks;
  const auto start = std::chrono::steady_clock::now();
  double loss_sum = 0.0;
  std::int64_t targets = 0, tokens = 0;
  NamedMetrics metrics = zero_metrics(objective);
  loader.rewind();
  for (std::int64_t step = 0; max_steps < 0 || step < max_steps; ++step) {
    if (stop_requested_anywhere(ranks)) {
      return std::nullopt;
    }
    const auto batches = loader.next_step();
    if (!batches) {
      break;
    }
    const std::vector<Microbatch> microbatches = to_microbatches(*batches, device);
    const std::vector<std::int64_t> labels = count_items(objective, microbatches, ranks);
    for (std::size_t i = 0; i < microbatches.size(); ++i) {
      tokens += microbatches[i].num_computed();
      targets += objective.normalizer(microbatches[i]);
      if (labels[i] > 0) {  // on any rank: they run a sharded model together
        const ObjectiveSums sums = objective.evaluate(model, microbatches[i]);
        loss_sum += sums.loss.item<double>();
        add_metrics(metrics, sums);
      }
    }
  }
  ValidationResult result;
  result.targets = all_reduce(ranks, targets, ReduceOp::kSum);
  if (result.targets == 0) {
    fail("validation: the validation set has no targets; use a larger validation.share or another validation.path");
  }
  result.loss = all_reduce(ranks, loss_sum, ReduceOp::kSum) / static_cast<double>(result.targets);
  result.metrics = mean_metrics(metrics, result.targets, ranks);
  result.tokens = all_reduce(ranks, tokens, ReduceOp::kSum);
  result.seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  return result;
}

}  // namespace rhea
