// What LoRA trains, and that it is what its formula says.
#include "rhea/peft/lora.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/build_model.h"
#include "rhea/ops/dora/magnitude.h"
#include "rhea/peft/dropout.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/equal.h>
#include <ATen/ops/randint.h>
#include <ATen/ops/randn_like.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

#include <cmath>
#include <set>

namespace rhea {
namespace {

constexpr std::int64_t kRows = 8, kSeqLen = 24, kVocab = 97;

std::unique_ptr<Model> small_model(const std::string& family = "llama3", std::int64_t seq_len = kSeqLen) {
  auto model = build_model({.family = family,
                            .flavor = family == "gpt2" ? "debugmodel" : "debugmodel_2l",
                            .vocab_size = kVocab,
                            .max_seq_len = seq_len});
  model->materialize(at::kCPU, 3);
  return model;
}

// As after some training: B is not zero.
std::unique_ptr<Model> adapted_model(const LoraOptions& options = {.rank = 4, .alpha = 8}, std::int64_t seq_len = kSeqLen) {
  auto model = small_model("llama3", seq_len);
  add_lora(*model, options, 5);
  const c10::NoGradGuard no_grad;
  for (const Linear& linear : model->linears()) {
    linear.addition->up.normal_(0, 0.05);
  }
  return model;
}

Microbatch random_rows(std::int64_t rows = kRows) {
  Microbatch batch;
  batch.inputs.tokens = at::randint(kVocab, {rows, kSeqLen}, at::TensorOptions(at::kLong));
  batch.labels = at::randint(kVocab, {rows, kSeqLen}, at::TensorOptions(at::kLong));
  batch.valid_labels = batch.labels.numel();
  return batch;
}

// Chats of very different lengths in long rows, so that a long one decides how much of its microbatch is computed.
std::vector<Microbatch> uneven_rows(std::int64_t rows_a_microbatch) {
  constexpr std::int64_t kLong = 128;
  std::vector<Microbatch> parts;
  for (std::int64_t first = 0; first < kRows; first += rows_a_microbatch) {
    Batch batch;
    batch.rows = rows_a_microbatch;
    batch.seq_len = kLong;
    for (std::int64_t row = first; row < first + rows_a_microbatch; ++row) {
      const std::int64_t used = 15 * (row + 1);
      for (std::int64_t i = 0; i < kLong; ++i) {
        batch.tokens.push_back(i < used ? (row * 31 + i * 7) % kVocab : 0);
        batch.labels.push_back(i < used ? (row * 31 + i * 7 + 7) % kVocab : kIgnoredLabel);
      }
      batch.valid_labels += used;
    }
    parts.push_back(to_microbatch(batch, at::kCPU));
  }
  return parts;
}

at::Tensor logits(Model& model, const Microbatch& batch) {
  const c10::NoGradGuard no_grad;
  return model.logits(model.hidden_states(batch.inputs));
}

std::vector<at::Tensor> gradients(Model& model, const std::vector<Microbatch>& microbatches,
                                  const LossFunction& loss = cross_entropy) {
  const auto alone = single_rank_group();
  MixedPrecision precision("float32", model, at::kCPU);
  compute_gradients(model, microbatches, *alone, precision, loss);
  std::vector<at::Tensor> found;
  for (const NamedTensor& parameter : trained_parameters(model)) {
    found.push_back(parameter.tensor.grad().clone());
  }
  return found;
}

// fp32 sums in another order.
void expect_near(const std::vector<at::Tensor>& a, const std::vector<at::Tensor>& b) {
  ASSERT_EQ(a.size(), b.size());
  for (std::size_t i = 0; i < a.size(); ++i) {
    EXPECT_LE((a[i] - b[i]).abs().max().item<double>(), 3e-6 * b[i].abs().max().item<double>());
  }
}

void expect_equal(const std::vector<at::Tensor>& a, const std::vector<at::Tensor>& b) {
  ASSERT_EQ(a.size(), b.size());
  for (std::size_t i = 0; i < a.size(); ++i) {
    EXPECT_TRUE(at::equal(a[i], b[i]));
  }
}

TEST(Lora, ChangesNoBitAtFirst) {
  const Microbatch batch = random_rows();
  for (const char* family : {"llama3", "gpt2"}) {
    for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
      const auto model = small_model(family);
      model->set_compute_dtype(dtype);
      const at::Tensor before = logits(*model, batch);
      add_lora(*model, {}, 5);
      EXPECT_TRUE(at::equal(logits(*model, batch), before));
    }
  }
}

TEST(Lora, DrawsUniformlyBySeedAndName) {
  const auto draw = [](std::uint64_t seed) {
    const auto model = small_model();
    add_lora(*model, {}, seed);
    return model->linears()[0].addition->down.detach();
  };
  const at::Tensor down = draw(5);
  const double bound = 1 / std::sqrt(256.0);  // 4096 numbers: the largest is within 1 % of the bound, the std within 5 %
  EXPECT_LE(down.abs().max().item<double>(), bound);
  EXPECT_GE(down.abs().max().item<double>(), 0.99 * bound);
  EXPECT_NEAR(down.std().item<double>() / (bound / std::sqrt(3.0)), 1, 0.05);
  EXPECT_TRUE(at::equal(draw(5), down));
  EXPECT_FALSE(at::equal(draw(6), down));
}

TEST(Lora, TrainsItsOwnParametersOnly) {
  const auto model = small_model();
  const std::int64_t flops = model->causal_flops_per_token(kSeqLen);
  const std::int64_t table = model->parameters().front().numel(), all = model->num_parameters();
  add_lora(*model, {.rank = 4, .targets = {"wq", "w2"}}, 5);
  const std::vector<Microbatch> microbatches = {random_rows()};
  EXPECT_EQ(gradients(*model, microbatches).size(), 8U);  // A and B of two layers in each of two blocks
  for (const Parameter& parameter : model->parameters()) {
    const bool is_adapter = parameter.name.ends_with(".lora_A") || parameter.name.ends_with(".lora_B");
    EXPECT_EQ(parameter.tensor.grad().defined(), is_adapter) << parameter.name;
  }
  // 4 a frozen weight instead of 6, and 6 a new one: 4 (256 + 256) and 4 (256 + 768) of them in each of two blocks.
  EXPECT_EQ(flops - model->causal_flops_per_token(kSeqLen), 2 * (all - table) - 6 * 2 * (4 * 512 + 4 * 1024));
}

// With W' = W + s B A: dA = s B^T dW' and dB = s dW' A^T.
TEST(Lora, HasTheGradientsOfItsFormula) {
  const std::vector<Microbatch> microbatches = {random_rows()};
  const auto model = adapted_model();
  const std::vector<at::Tensor> found = gradients(*model, microbatches);
  std::vector<at::Tensor> expected, factors;
  for (const NamedTensor& parameter : trained_parameters(*model)) {
    factors.push_back(parameter.tensor.detach());
  }
  merge_lora(*model, at::kFloat);
  for (Parameter& parameter : model->parameters()) {
    parameter.tensor.set_requires_grad(true);
  }
  gradients(*model, microbatches);
  std::size_t i = 0;
  for (const Linear& linear : model->linears()) {
    const at::Tensor gradient = linear.weight->tensor.grad(), down = factors[i++], up = factors[i++];
    expected.push_back(2 * up.t().mm(gradient));
    expected.push_back(2 * gradient.mm(down.t()));
  }
  expect_near(found, expected);
}

TEST(Lora, MergesIntoTheWeights) {
  const Microbatch batch = random_rows();
  const auto model = adapted_model();
  const std::size_t own = small_model()->parameters().size();
  const at::Tensor apart = logits(*model, batch);
  merge_lora(*model, at::kFloat);
  EXPECT_EQ(model->parameters().size(), own);
  EXPECT_TRUE(trained_parameters(*model).empty());
  EXPECT_LE((logits(*model, batch) - apart).abs().max().item<double>(), 1e-5 * apart.abs().max().item<double>());
}

TEST(Lora, RecomputedLayersGiveTheSameBitsInLessMemory) {
  const auto model = adapted_model();
  const auto alone = single_rank_group();
  MixedPrecision precision("float32", *model, at::kCPU);
  const std::vector<Microbatch> microbatches = {random_rows()};
  const std::vector<at::Tensor> kept = gradients(*model, microbatches);
#ifndef __SANITIZE_ADDRESS__  // whose allocator does not tell what is in use
  const std::int64_t bytes = compute_gradients(*model, microbatches, *alone, precision).activation_bytes;
#endif
  model->set_recompute_every(1);
  expect_equal(gradients(*model, microbatches), kept);
#ifndef __SANITIZE_ADDRESS__
  // Kept: the input of each of the two layers, and what the head needs. The first one's wants no gradient.
  EXPECT_LE(compute_gradients(*model, microbatches, *alone, precision).activation_bytes, bytes / 4);
#endif
}

TEST(LoraDropout, DoesNotDependOnHowTheBatchIsCut) {
  const auto model = adapted_model({.rank = 4, .alpha = 8}, 128);
  const auto with = [&](std::int64_t rows, std::int64_t step = 7, double probability = 0.3) {
    return gradients(*model, uneven_rows(rows), with_dropout(cross_entropy, *model, probability, 1, step));
  };
  const std::vector<at::Tensor> whole = with(kRows);
  expect_near(with(2), whole);
  expect_equal(with(kRows), whole);
  model->set_recompute_every(1);
  expect_equal(with(kRows), whole);
  EXPECT_FALSE(at::equal(with(kRows, 8)[0], whole[0])) << "another step drops other elements";
  expect_equal(with(kRows, 7, 0), gradients(*model, uneven_rows(kRows)));
}

TEST(LoraDropout, EachSeedLayerAndRowHasItsOwnMask) {
  const auto model = adapted_model();
  const std::vector<std::uint64_t> rows = {11, 12, 13};
  std::set<std::uint64_t> keys;
  for (const std::uint64_t seed : {1U, 2U}) {
    AdapterDropout dropout(*model, 0.25, seed, /*step=*/7);
    dropout.begin_rows(rows);
    for (const Linear& linear : model->linears()) {
      const ops::Dropout& mask = linear.addition->dropout;
      EXPECT_EQ(mask.probability, 0.25);
      keys.insert(mask.row_keys.begin(), mask.row_keys.end());
    }
  }
  EXPECT_EQ(keys.size(), 2 * model->linears().size() * rows.size());
  EXPECT_EQ(model->linears().back().addition->dropout.probability, 0) << "validation has no dropout";
}

TEST(Lora, RefusesWhatCannotBe) {
  const auto expect_refusal = [](const LoraOptions& options, const std::string& part) {
    try {
      add_lora(*small_model(), options, 5);
      ADD_FAILURE() << "accepted";
    } catch (const UsageError& error) {
      EXPECT_NE(std::string(error.what()).find(part), std::string::npos) << error.what();
    }
  };
  expect_refusal({.rank = 0}, "adapter.rank");
  expect_refusal({.alpha = -1}, "adapter.alpha");
  expect_refusal({.targets = {"wq", "w4"}}, "no layer is named \"w4\"");
  expect_refusal({.targets = {"output"}}, "the head");
}

// PEFT's formula, with k = magnitude / norm and x' after dropout: W x + (k - 1) W x' + k s B A x'.
TEST(Dora, DropoutLeavesTheBaseLayerWhole) {
  const auto model = adapted_model({.rank = 4, .alpha = 8, .use_dora = true});
  const Linear& layer = model->linears().front();
  ops::LowRank adapter = *layer.addition;
  adapter.dropout = {.probability = 0.5, .row_keys = {1, 2, 3}};
  const at::Tensor weight = layer.weight->tensor, x = at::randn_like(weight.narrow(0, 0, 3));
  const at::Tensor kept = ops::dropout(x, adapter.dropout), delta = adapter.scale * adapter.up.mm(adapter.down);
  const at::Tensor k = adapter.magnitude->values() / (weight + delta).norm(2, 1);
  const at::Tensor wanted = x.mm(weight.t()) + (k - 1) * kept.mm(weight.t()) + k * kept.mm(delta.t());
  EXPECT_TRUE(ops::linear(x, weight, {}, &adapter).allclose(wanted, 1e-4, 1e-5));  // fp32 sums in another order
}

}  // namespace
}  // namespace rhea
