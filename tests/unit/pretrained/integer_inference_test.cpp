#include "rhea/pretrained/integer_inference.h"

#include "rhea/peft/lora.h"
#include "tests/unit/models/tiny_models.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/from_blob.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

at::Tensor logits_of_counting(Model& model) {
  return model.logits(model.hidden_states({at::arange(40, at::kLong).unsqueeze(0), {}}));
}

// GPT-2 has biases. The borrowed memory looks like a mapped file to libtorch, and must survive.
TEST(IntegerInference, ComputesTheAdaptedModelAndRestoresIt) {
  const c10::NoGradGuard no_grad;
  for (const auto& [kind, use_dora] : {std::pair("llama", false), {"gpt2", true}}) {
    const auto model = tiny_model(kind);
    add_lora(*model, {.rank = 4, .use_dora = use_dora}, 1);
    for (const Parameter& parameter : model->parameters()) {
      parameter.tensor.add_(at::arange(parameter.numel(), at::kFloat).sin().view(parameter.shape), 0.03);
    }
    Parameter& borrowed = *model->linears().front().weight;
    const at::Tensor owner = borrowed.tensor;
    borrowed.tensor = at::from_blob(owner.mutable_data_ptr(), owner.sizes(), owner.options());
    const at::Tensor exact = logits_of_counting(*model);
    {
      const IntegerInference int16(*model);
      const auto error = logits_of_counting(*model).sub(exact).norm().div(exact.norm()).item<float>();
      EXPECT_GT(error, 1e-5);
      EXPECT_LT(error, 1e-3);
    }
    EXPECT_TRUE(logits_of_counting(*model).equal(exact));
  }
}

TEST(IntegerInference, FollowsWeightsThatChange) {
  const c10::NoGradGuard no_grad;
  const auto model = tiny_model("llama");
  add_lora(*model, {.rank = 4}, 1);
  auto int16 = std::make_unique<IntegerInference>(*model);
  model->linears().back().addition->up.fill_(0.5);
  const at::Tensor changed = logits_of_counting(*model);
  int16.reset();
  int16 = std::make_unique<IntegerInference>(*model);
  EXPECT_TRUE(changed.equal(logits_of_counting(*model)));
}

}  // namespace
}  // namespace rhea
