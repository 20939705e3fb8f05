// An objective with its own normalizer and metrics does not depend on how the batch is split.
#include "rhea/train/objectives/objective.h"

#include "rhea/core/error.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/step.h"
#include "tests/unit/models/tiny_models.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/log_sigmoid.h>
#include <ATen/ops/randint.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

// Sequences 2i and 2i + 1 are a chosen and a rejected response.
at::Tensor margins(const at::Tensor& logprobs) {
  const at::Tensor pairs = logprobs.sum(1).view({-1, 2});
  return pairs.select(1, 0) - pairs.select(1, 1);
}

Objective pairwise_objective() {
  return {.metric_names = {"margin"},
          .normalizer = [](const Microbatch& batch) { return batch.labels.size(0) / 2; },
          .evaluate =
              [](Model& model, const Microbatch& batch) {
                const at::Tensor margin = margins(model.token_logprobs(batch.inputs, batch.labels));
                return ObjectiveSums{.loss = -at::log_sigmoid(margin).sum(), .metrics = {margin.sum()}};
              }};
}

std::vector<Microbatch> split(const at::Tensor& tokens, const at::Tensor& labels, const std::vector<std::int64_t>& sizes) {
  std::vector<Microbatch> microbatches(sizes.size());
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    microbatches[i].inputs.tokens = tokens.split_with_sizes(sizes)[i];
    microbatches[i].labels = labels.split_with_sizes(sizes)[i];
  }
  return microbatches;
}

TEST(Objective, IsAMeanOverItsOwnItems) {
  const auto model = tiny_model("llama");
  const at::Tensor tokens = at::randint(kTinyVocab, {10, 6}, at::kLong), labels = at::randint(kTinyVocab, {10, 6}, at::kLong);
  const at::Tensor logprobs = model->logits(model->hidden_states({tokens, {}})).log_softmax(-1);
  const at::Tensor margin = margins(logprobs.gather(2, labels.unsqueeze(2)).squeeze(2)), loss = -at::log_sigmoid(margin).mean();
  loss.backward();
  const at::Tensor head = model->output_weight().tensor, expected = head.grad().clone();

  const auto rank = single_rank_group();
  MixedPrecision precision("float32", *model, at::kCPU);
  for (const std::vector<std::int64_t>& sizes : {std::vector<std::int64_t>{10}, {2, 6, 2}}) {
    const StepLosses losses = compute_gradients(*model, split(tokens, labels, sizes), *rank, precision, pairwise_objective());
    const StepTotals totals = compute_global_losses(losses, gradient_norm(*model, *rank), 0, *rank);
    EXPECT_NEAR(totals.loss, loss.item<double>(), 1e-5);
    EXPECT_EQ(totals.metrics.at(0).first, "margin");
    EXPECT_NEAR(totals.metrics.at(0).second, margin.mean().item<double>(), 1e-5);
    EXPECT_TRUE(head.grad().allclose(expected, 1e-4, 1e-5));
  }
  Objective unnamed = pairwise_objective();
  unnamed.metric_names.clear();
  EXPECT_THROW(compute_gradients(*model, split(tokens, labels, {10}), *rank, precision, unnamed), Error);
}

// As a detector's loss is divided by the number of its positives.
TEST(Objective, HasTheLossOfExamplesThatAreNoItems) {
  const auto model = tiny_model("llama");
  const at::Tensor tokens = at::arange(24, at::kLong).view({4, 6});
  const Objective objective{.normalizer = [](const Microbatch& batch) { return batch.labels.eq(0).sum().item<std::int64_t>(); }};
  const double expected = model->loss_sum({tokens, {}}, tokens).item<double>();
  std::vector<Microbatch> microbatches = split(tokens, tokens, {1, 3});
  for (Microbatch& microbatch : microbatches) {
    microbatch.valid_labels = microbatch.labels.numel();
  }
  const auto rank = single_rank_group();
  MixedPrecision precision("float32", *model, at::kCPU);
  EXPECT_NEAR(compute_gradients(*model, microbatches, *rank, precision, objective).loss_sum.item<double>(), expected, 1e-3);
}

}  // namespace
}  // namespace rhea
