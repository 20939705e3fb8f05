// What a step minimizes: a sum over items (target tokens, preference pairs, ...), divided by their number in the whole step.
//
//   const Objective objective{.metric_names = {"accuracy"},
//                             .normalizer = count_pairs,
//                             .evaluate = [](Model& model, const Microbatch& pairs) { return ObjectiveSums{loss, {correct}}; }};
//   compute_gradients(*model, microbatches, layout, precision, objective);
//
// Because everything is a sum, the loss, the gradients and the metrics do not depend on how the batch is split.
#pragma once

#include "rhea/peft/dropout.h"
#include "rhea/train/microbatch.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

// Sums over the items of one microbatch.
struct ObjectiveSums {
  at::Tensor loss;                       // fp32 scalar with gradients
  std::vector<at::Tensor> metrics = {};  // scalars, in the order of Objective::metric_names
};

struct Objective {
  std::vector<std::string> metric_names = {};  // logged as means per item
  // Counts a microbatch's items. It is separate from `evaluate` because all ranks need the total before the first backward pass.
  std::function<std::int64_t(const Microbatch&)> normalizer = [](const Microbatch& batch) { return batch.valid_labels; };
  std::function<ObjectiveSums(Model&, const Microbatch&)> evaluate = [](Model& model, const Microbatch& batch) {
    return ObjectiveSums{.loss = model.loss_sum(batch.inputs, batch.labels)};
  };
};

// Returns an objective whose loss couples all examples of a step, as a contrastive loss does. Its items are examples, and its
// result does not depend on how they are split into microbatches, ranks and replicas (Gao et al. 2021).
//
// `encode` returns a microbatch's features, [examples, ...], also if it has no examples. It runs twice on all microbatches of a
// rank but the first. `loss` gets the features of the whole step in fp32, with the examples' indices (ExampleRecord::document) in
// ascending order. It returns sums over them, and may use parameters that are not sharded. Validation gives it the held-out
// examples in groups of `validation_batch_size`.
using FeatureFunction = std::function<at::Tensor(Model&, const Microbatch&)>;
using BatchLossFunction = std::function<ObjectiveSums(const at::Tensor& features, const at::Tensor& indices)>;
Objective batch_objective(FeatureFunction encode, BatchLossFunction loss, std::int64_t validation_batch_size,
                          std::vector<std::string> metric_names = {});

// Applies adapter.dropout (peft/dropout.h).
// The dropout ends with the last copy of the result, so pass it to compute_gradients() as a temporary.
inline Objective with_dropout(Objective objective, Model& model, double probability, std::uint64_t seed, std::int64_t step) {
  objective.evaluate = with_dropout(std::move(objective.evaluate), model, probability, seed, step);
  return objective;
}

using NamedMetrics = std::vector<std::pair<std::string, double>>;

// Returns each of the objective's metrics with the value 0.
NamedMetrics zero_metrics(const Objective& objective);

// Adds a microbatch's metrics to `totals`. Throws Error if their number differs from that of the names.
void add_metrics(NamedMetrics& totals, const ObjectiveSums& sums);

// All-reduces the sums and divides them by `items`.
NamedMetrics mean_metrics(NamedMetrics sums, std::int64_t items, ProcessGroup& ranks);

}  // namespace rhea
