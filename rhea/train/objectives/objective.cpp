#include "rhea/train/objectives/objective.h"

#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"
#include "rhea/ops/device/host_copy.h"

#include <ATen/ops/tensor.h>

#include <algorithm>

namespace rhea {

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

std::vector<std::int64_t> count_items(const Objective& objective, std::span<const Microbatch> microbatches, ProcessGroup& ranks) {
  std::vector<std::int64_t> counts(microbatches.size());
  std::ranges::transform(microbatches, counts.begin(), objective.normalizer);
  at::Tensor sums = at::tensor(counts, at::kLong);
  ranks.all_reduce(sums, ReduceOp::kSum);
  const std::int64_t* first = sums.const_data_ptr<std::int64_t>();
  return {first, first + sums.numel()};
}

}  // namespace rhea
