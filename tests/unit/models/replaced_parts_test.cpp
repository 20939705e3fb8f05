// What a recipe replaces in a model must not skip its sinks or its experts' biases.
#include "rhea/core/error.h"
#include "rhea/models/decoder.h"

#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

#include <string>

namespace rhea {
namespace {

DecoderArgs with_sinks_and_biases() {
  DecoderArgs args{.dim = 16, .layers = 1, .heads = 2, .kv_heads = 2, .head_dim = 8, .hidden_dim = 16, .vocab_size = 8};
  args.attention_sinks = true;
  args.moe = {.experts = 2, .top_k = 1, .has_biases = true};
  return args;
}

std::string error_of_a_pass(Model& model) {
  model.materialize(at::kCPU, /*seed=*/0);
  try {
    model.hidden_states({.tokens = at::zeros({1, 3}, at::kLong), .document_starts = {}});
  } catch (const UsageError& error) {
    return error.what();
  }
  return "";
}

TEST(ReplacedParts, AttentionWithoutSinksIsRejected) {
  Decoder model(with_sinks_and_biases());
  model.hooks().push_back({.before_forward = [](at::Tensor& /*tokens*/, Model::Context& context) {
    context.attention = [](std::int64_t /*layer*/, const at::Tensor& query, auto&&... /*others*/) { return query; };
  }});
  EXPECT_EQ(error_of_a_pass(model), "a recipe's own Context::attention would skip this model's attention sinks");
}

TEST(ReplacedParts, ExpertsWithoutBiasesAreRejected) {
  Decoder model(with_sinks_and_biases());
  Experts& experts = model.experts().front();
  experts.dispatch = [&experts](const ops::Recomputable& tokens, auto counts) { return experts.compute(tokens, counts); };
  EXPECT_EQ(error_of_a_pass(model), "a recipe's own Experts::dispatch would skip the experts' biases");
}

}  // namespace
}  // namespace rhea
