#include "rhea/core/error.h"
#include "rhea/models/prefix_tree.h"
#include "rhea/ops/tree_attention.h"
#include "tests/unit/models/tiny_models.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/randn.h>
#include <ATen/ops/tensor.h>
#include <gtest/gtest.h>

#include <random>

namespace rhea {
namespace {

constexpr std::int64_t kSeq = 256;

struct PackedChats {
  ModelInputs inputs;
  at::Tensor labels;
};

// Three rows of chats: nested common prefixes, exact duplicates, chats that are a prefix of others, two answers each, and
// padding.
PackedChats packed_chats() {
  std::mt19937 random(5);  // NOLINT(*-random-generator-seed,cert-*): reproducible
  std::vector<std::int64_t> tokens, labels;
  std::vector<std::int32_t> starts;
  for (const int chat : {0, 1, 0, -1, 2, 3, 4, -1, 5, 1, 6, -1}) {
    const auto start = static_cast<std::int32_t>(tokens.size() % kSeq);
    const std::int64_t length = chat < 0 ? kSeq - start : 80 - 3 * chat;
    random.seed(chat == 4 ? 0 : chat);
    for (std::int64_t i = 0; i < length; ++i) {
      const auto own = static_cast<std::int64_t>(random() % kTinyVocab);
      const bool is_target = chat >= 0 && ((i > 45 && i < 52) || i > 62);
      tokens.push_back(i < 30 && chat != 6 ? i : i < 50 ? (i + chat % 2) : own);
      labels.push_back(is_target ? (own + 7) % kTinyVocab : -100);
      starts.push_back(start);
    }
  }
  return {.inputs = {.tokens = at::tensor(tokens).view({-1, kSeq}), .document_starts = at::tensor(starts).view({-1, kSeq})},
          .labels = at::tensor(labels).view({-1, kSeq})};
}

ModelInputs shared(ModelInputs inputs) {
  inputs.share_prefixes = true;
  return inputs;
}

// Returns the loss, then each gradient.
std::vector<at::Tensor> backward(Model& model, const at::Tensor& loss) {
  loss.backward();
  std::vector<at::Tensor> results = {loss.detach()};
  for (const Parameter& parameter : model.parameters()) {
    results.push_back(std::exchange(parameter.tensor.mutable_grad(), at::Tensor()));
  }
  return results;
}

void expect_close(const std::vector<at::Tensor>& actual, const std::vector<at::Tensor>& expected, double tolerance) {
  for (std::size_t i = 0; i < expected.size(); ++i) {
    EXPECT_LE((actual[i] - expected[i]).norm().item<double>(), tolerance * expected[i].norm().item<double>()) << "tensor " << i;
  }
}

class PrefixSharing : public testing::TestWithParam<const char*> {};

TEST_P(PrefixSharing, KeepsLossAndGradients) {
  const auto model = tiny_model(GetParam());
  const auto [inputs, labels] = packed_chats();
  const auto plain = backward(*model, model->loss_sum(inputs, labels));
  std::int64_t computed = 0, outputs = 0;
  model->hooks().push_back({.part = [&](std::int64_t part, const at::Tensor& x, const Model::Context&, const Model::Body& body) {
    (part == 0 ? computed : outputs) = x.size(0) * x.size(1);
    return body(x);
  }});
  expect_close(backward(*model, model->loss_sum(shared(inputs), labels)), plain, 1e-5);
  EXPECT_LT(computed, labels.numel() / 2);
  EXPECT_LT(outputs, labels.ne(-100).sum().item<std::int64_t>());
  model->set_recompute_every(1);
  expect_close(backward(*model, model->loss_sum(shared(inputs), labels)), plain, 1e-5);
  model->set_compute_dtype(at::kBFloat16);
  expect_close(backward(*model, model->loss_sum(shared(inputs), labels)), plain, 0.08);
}

TEST_P(PrefixSharing, KeepsAllHiddenStatesForCustomLosses) {
  const auto model = tiny_model(GetParam());
  const ModelInputs inputs = packed_chats().inputs;
  expect_close({model->hidden_states(shared(inputs))}, {model->hidden_states(inputs)}, 1e-5);
}

TEST_P(PrefixSharing, TokenLogprobsMatchLogSoftmaxWithAWeightPerToken) {
  const auto model = tiny_model(GetParam());
  const auto [inputs, labels] = packed_chats();
  const at::Tensor weights = at::randn(labels.sizes());
  const at::Tensor all = model->logits(model->hidden_states(inputs)).log_softmax(-1);
  const at::Tensor expected = all.gather(2, labels.clamp_min(0).unsqueeze(2)).squeeze(2) * labels.ne(-100);
  const auto reference = backward(*model, (expected * weights).square().sum());
  const at::Tensor actual = model->token_logprobs(shared(inputs), labels);
  expect_close({actual}, {expected}, 1e-6);
  expect_close(backward(*model, (actual * weights).square().sum()), reference, 1e-5);
}

TEST_P(PrefixSharing, SequenceIdsAndPositionsReplaceDocumentStarts) {
  const auto model = tiny_model(GetParam());
  const ModelInputs inputs = packed_chats().inputs;
  const at::Tensor positions = (inputs.document_starts * 0 + 1).cumsum(1, at::kInt) - 1 - inputs.document_starts;
  ModelInputs by_id{
      .tokens = inputs.tokens, .document_starts = {}, .positions = positions, .sequence_ids = -inputs.document_starts};
  EXPECT_TRUE(model->hidden_states(by_id).equal(model->hidden_states(inputs)));
  by_id.positions = positions * 2;
  EXPECT_FALSE(model->hidden_states(by_id).allclose(model->hidden_states(inputs), 1e-2));
  by_id.positions = positions + kSeq;
  EXPECT_THROW(model->hidden_states(by_id), Error);
}

INSTANTIATE_TEST_SUITE_P(Models, PrefixSharing, testing::Values("llama", "window", "odd_heads", "gpt2"),
                         [](const auto& tested) { return tested.param; });

TEST(PrefixTree, GivesZeroGradientsWithoutTargets) {
  const auto model = tiny_model("llama");
  const auto [inputs, labels] = packed_chats();
  for (const at::Tensor& result : backward(*model, model->loss_sum(shared(inputs), labels * 0 - 100))) {
    EXPECT_EQ(result.abs().sum().item<double>(), 0);
  }
}

TEST(PrefixTree, IsNotBuiltForOverlappingDocuments) {
  EXPECT_TRUE(
      build_prefix_tree(at::tensor({1L, 2L, 3L, 4L}).view({1, 4}), at::tensor({0, 0, 1, 2}).view({1, 4}), {}).tokens.empty());
}

TEST(PrefixTree, CpuKernelMatchesTheDenseMaskInFloat64) {
  const ModelInputs inputs = packed_chats().inputs;
  const std::vector<std::int32_t> parents = build_prefix_tree(inputs.tokens, inputs.document_starts, {}).parents;
  const auto heads = [&](std::int64_t count) { return at::randn({1, std::ssize(parents), count, 24}); };
  const at::Tensor q = heads(4), k = heads(2), v = heads(2);
  for (const std::int64_t window : {0, 1, 40}) {
    expect_close({ops::tree_attention(q, k, v, parents, window)},
                 {ops::tree_attention(q.to(at::kDouble), k.to(at::kDouble), v.to(at::kDouble), parents, window)}, 1e-6);
  }
  std::vector<std::int32_t> unordered = parents;
  unordered.back() = 1;
  EXPECT_THROW(ops::tree_attention(q, k, v, unordered), Error);
}

}  // namespace
}  // namespace rhea
