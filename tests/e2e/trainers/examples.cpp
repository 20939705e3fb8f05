#include "tests/e2e/trainers/examples.h"

#include <rhea/core/hash.h>
#include <rhea/train/plan/indexed_plan.h>

#include <ATen/CPUGeneratorImpl.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/randn.h>

namespace trainers {
namespace {

Examples indexed_examples(const at::Tensor& ids) {
  Examples examples;
  examples.ids = ids;
  examples.items = at::ones({ids.size(0)});
  examples.x = (ids.unsqueeze(1) * at::arange(1, kFeatures + 1, at::kFloat)).sin();
  return examples;
}

// A row's id is a hash of its targets and their inputs, which no padding changes.
Examples token_examples(const rhea::ModelInputs& inputs, const at::Tensor& labels) {
  const at::Tensor is_target = labels.ge(0);
  const at::Tensor factors = (at::arange(labels.size(1), at::kLong) + 11).pow(7);
  Examples examples;
  examples.ids = (((inputs.tokens * 5003) + labels) * factors * is_target).sum(1);
  examples.items = is_target.sum(1).to(at::kFloat);
  examples.inputs = inputs;
  examples.labels = labels;
  return examples;
}

}  // namespace

Examples examples_of(const Habits& habits, const rhea::Microbatch& batch) {
  Examples examples =
      habits.is_language ? token_examples(batch.inputs, batch.labels) : indexed_examples(rhea::example_indices(batch));
  if (!habits.filters) {
    return examples;
  }
  const at::Tensor is_dropped = examples.ids.remainder(5).lt(2);
  examples.items = examples.items.masked_fill(is_dropped, 0);
  if (habits.is_language) {
    examples.labels = examples.labels.masked_fill(is_dropped.unsqueeze(1), -100);
  }
  return examples;
}

Examples probe_examples(const Habits& habits) {
  if (!habits.is_language) {
    return indexed_examples(at::arange(10, 13, at::kLong));
  }
  rhea::ModelInputs inputs;
  inputs.tokens = at::arange(100, 108, at::kLong).view({2, 4});
  return token_examples(inputs, inputs.tokens + 1);
}

at::Tensor pretrained_weight(const std::string& name, at::IntArrayRef shape) {
  return at::randn(shape, at::detail::createCPUGenerator(rhea::xxh64(name))) * 0.2;
}

}  // namespace trainers
