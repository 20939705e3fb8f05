// The FLOPs behind MFU, against closed forms. A matmul costs 2 FLOPs per weight and token forward, and as many for each gradient.
#include "rhea/core/flops/flop_counter.h"
#include "rhea/data/loader/batch.h"
#include "rhea/models/build_model.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/linear.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/ops/ones.h>
#include <gtest/gtest.h>

#include <thread>

namespace rhea {
namespace {

constexpr std::int64_t kLength = 32, kEntries = 97;

std::unique_ptr<Model> counted_model() {
  auto model = build_model({.flavor = "debugmodel_tiny", .vocab_size = kEntries, .max_seq_len = kLength});
  model->materialize(at::kCPU, 1);
  return model;
}

double flops_of_step(Model& model, std::int64_t targets, const LossFunction& loss = cross_entropy) {
  const at::Tensor tokens = at::ones({1, kLength}, at::kLong), labels = tokens.clone();
  labels.narrow(1, 0, kLength - targets).fill_(kIgnoredLabel);
  const Microbatch batch{.inputs = {tokens, {}}, .labels = labels, .valid_labels = targets};
  MixedPrecision precision("float32", model, at::kCPU);
  return compute_gradients(model, {&batch, 1}, *single_rank_group(), precision, loss).flops;
}

// Two matmuls forward and four backward, over the pairs of a query and a visible key.
constexpr double attention_flops(std::int64_t width) {
  constexpr std::int64_t kPairs = kLength * (kLength + 1) / 2;
  return 6.0 * 2 * kPairs * static_cast<double>(width);
}

double dense_flops(const Model& model) {
  const ModelShape& shape = model.shape();
  std::int64_t weights = kEntries * shape.dim;
  for (const Linear& linear : model.linears()) {
    weights += linear.weight->numel();
  }
  return 6.0 * kLength * static_cast<double>(weights) + static_cast<double>(shape.layers) * attention_flops(shape.dim);
}

template <class Forward>
double count_forward_and_backward(const Forward& forward) {
  const auto counter = std::make_shared<FlopCounter>();
  const FlopCounting counting(counter);
  const at::Tensor sum = forward().sum();
  std::thread([&] { sum.backward(); }).join();  // as on a GPU
  return counter->flops;
}

TEST(ExecutedFlops, AreSixPerWeightAndTokenPlusAttention) {
  const auto model = counted_model();
  EXPECT_EQ(flops_of_step(*model, kLength), dense_flops(*model));
}

TEST(ExecutedFlops, LeaveOutRecomputation) {
  const auto model = counted_model();
  model->set_recompute_every(1);
  EXPECT_EQ(flops_of_step(*model, kLength), dense_flops(*model));
}

TEST(ExecutedFlops, LeaveOutTheHeadForTokensWithoutATarget) {
  const auto model = counted_model();
  const double head = 6.0 * kEntries * static_cast<double>(model->shape().dim);
  EXPECT_LE(flops_of_step(*model, 1), dense_flops(*model) - (kLength - 1) * head);
}

TEST(ExecutedFlops, IncludeEveryForwardPassOfTheLoss) {
  const auto model = counted_model();
  const auto twice = [](Model& trained, const Microbatch& batch) {
    return cross_entropy(trained, batch).add(cross_entropy(trained, batch));
  };
  EXPECT_EQ(flops_of_step(*model, kLength, twice), 2 * dense_flops(*model));
}

TEST(ExecutedFlops, OfAFrozenWeightWithAnAdapter) {
  constexpr std::int64_t kIn = 24, kOut = 40, kRank = 4;
  const ops::LowRank adapter{
      .down = at::ones({kRank, kIn}).requires_grad_(), .up = at::ones({kOut, kRank}).requires_grad_(), .scale = 1};
  const double flops = count_forward_and_backward(
      [&] { return ops::linear(at::Tensor(at::ones({kLength, kIn}).requires_grad_()), at::ones({kOut, kIn}), {}, &adapter); });
  EXPECT_EQ(flops, kLength * (4 * kIn * kOut + 6 * kRank * (kIn + kOut)));
}

TEST(ExecutedFlops, OfAttentionAreTheSameInOurKernelAndInAten) {
  for (const at::ScalarType dtype : {at::kFloat, at::kDouble}) {
    const at::Tensor x = at::ones({1, kLength, 2, 16}, dtype).requires_grad_();
    EXPECT_EQ(count_forward_and_backward([&] { return ops::causal_attention(x, x, x, {}); }), attention_flops(32)) << dtype;
  }
}

}  // namespace
}  // namespace rhea
