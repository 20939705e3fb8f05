#include "rhea/train/objectives/objective.h"

#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"
#include "rhea/ops/device/host_copy.h"
#include "rhea/parallel/pipeline.h"
#include "rhea/train/objectives/label_weights.h"
#include "rhea/train/objectives/step_counts.h"

#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>

#include <algorithm>

namespace rhea {

bool is_default_objective(const Objective& objective) {
  return objective.evaluate.target_type() == Objective().evaluate.target_type();
}

NamedMetrics zero_metrics(const Objective& objective) {
  NamedMetrics metrics;
  for (const std::string& name : objective.metric_names) {
    metrics.emplace_back(name, 0.0);
  }
  return metrics;
}

void add_metrics(NamedMetrics& totals, const ObjectiveSums& sums) {
  if (sums.metrics.size() != totals.size()) {
    fail("the objective returned {} metrics, but has {} metric_names", sums.metrics.size(), totals.size());
  }
  for (std::size_t i = 0; i < totals.size(); ++i) {
    totals[i].second += ops::on_host(sums.metrics[i]).item<double>();
  }
}

NamedMetrics mean_metrics(NamedMetrics sums, std::int64_t items, ProcessGroup& ranks) {
  for (auto& [name, value] : sums) {
    value = all_reduce(ranks, value, ReduceOp::kSum) / static_cast<double>(items);
  }
  return sums;
}

GlobalCounts count_globally(const Objective& objective, std::span<const Microbatch> microbatches, ProcessGroup& ranks,
                            std::uint16_t tag) {
  const std::size_t size = microbatches.size();
  std::vector<double> counts(2 * size);
  for (std::size_t i = 0; i < size; ++i) {
    counts[i] = static_cast<double>(objective.normalizer(microbatches[i]));
    counts[size + i] = static_cast<double>(microbatches[i].valid_labels);
  }
  const auto own = static_cast<double>(tag);
  counts.insert(counts.end(), {sum_of_weights(microbatches), 1, own, own * own});
  at::Tensor sums = at::tensor(counts, at::kDouble);
  ranks.all_reduce(sums, ReduceOp::kSum);
  const std::span totals(sums.const_data_ptr<double>(), counts.size());
  std::vector<const Microbatch*> needed;
  for (std::size_t i = 0; i < size; ++i) {
    if (totals[i] > 0 || totals[size + i] > 0) {
      needed.push_back(&microbatches[i]);
    }
  }
  const std::span items = totals.first(size);
  const std::span rest = totals.subspan(2 * size);
  return {.items = std::vector<std::int64_t>(items.begin(), items.end()),
          .needed = std::move(needed),
          .weight = rest[0],
          .are_tags_equal = rest[2] == rest[1] * own && rest[3] == rest[1] * own * own};
}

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
