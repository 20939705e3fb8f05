#include "rhea/train/memory/packed_weights.h"

#include "rhea/models/decoder.h"
#include "rhea/peft/lora.h"
#include "rhea/pretrained/integer_inference.h"
#include "rhea/train/mixed_precision.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

at::Tensor adapter_gradient(Model& model) {
  const at::Tensor tokens = at::arange(40, at::kLong).unsqueeze(0);
  model.loss_sum({tokens, {}}, tokens).backward();
  std::vector<at::Tensor> gradients;
  for (Parameter& parameter : model.parameters()) {
    if (parameter.is_trained()) {
      gradients.push_back(std::exchange(parameter.tensor.mutable_grad(), {}).flatten());
    }
  }
  return at::cat(gradients);
}

TEST(PackedWeights, AreKeptOnlyIfTheyFitAndChangeNoBit) {
  Decoder model(DecoderArgs{.dim = 256,
                            .layers = 2,
                            .heads = 4,
                            .kv_heads = 4,
                            .head_dim = 64,
                            .hidden_dim = 320,
                            .vocab_size = 61,
                            .max_seq_len = 64});
  const MixedPrecision precision("int16", model, at::kCPU);
  model.materialize(at::kCPU, 0);
  add_lora(model, {.rank = 4}, 1);
  constexpr std::int64_t kWeights = (2 * ((4 * 256 * 256) + (3 * 256 * 320))) + (61 * 256);
  constexpr std::int64_t kBytes = 4 * kWeights;  // int16 for each pass, and the originals are not mapped

  keep_weights_packed(model, kBytes - 1);
  EXPECT_EQ(added_by_packed_weights(model), 0);
  const at::Tensor expected = adapter_gradient(model);
  ASSERT_TRUE(expected.any().item<bool>());

  keep_weights_packed(model, kBytes);
  EXPECT_EQ(added_by_packed_weights(model), kBytes);
  EXPECT_TRUE(adapter_gradient(model).equal(expected));
  std::make_unique<IntegerInference>(model).reset();
  EXPECT_TRUE(adapter_gradient(model).equal(expected));

  model.linears().back().weight->tensor.mul_(2);
  EXPECT_FALSE(adapter_gradient(model).equal(expected)) << "the copy is stale";
}

}  // namespace
}  // namespace rhea
