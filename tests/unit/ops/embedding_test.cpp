#include "rhea/ops/embedding.h"

#include "compare.h"
#include "rhea/ops/reference.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/full.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <utility>

namespace rhea::ops {
namespace {

TEST(Embedding, MatchesTheReference) {
  const at::Tensor weight = random_tensor({11, 7}, 1);
  at::Tensor tokens = at::zeros({3, 40}, at::kLong);
  for (std::int64_t i = 0; i < tokens.numel(); ++i) {
    tokens.view(-1)[i] = i * i % 11;
  }
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    const Op lookup = [dtype](const auto& in) { return embedding(in[0], in[1], dtype); };
    expect_matches(
        lookup, [](const auto& in) { return reference::embedding(in[0], in[1]); }, {tokens, weight},
        dtype == at::kFloat ? kFloatTolerance : kBFloat16Tolerance);
    expect_same_bits(lookup, {tokens, weight});
  }
}

class TiedEmbeddings : public testing::TestWithParam<at::ScalarType> {
 protected:
  // Through the rows and through the head, or one of them.
  static Op model(at::ScalarType dtype, bool uses_rows, bool uses_head) {
    return [=](const auto& in) {
      const auto [rows, head] = tied_embedding(in[0], in[1], dtype);
      const at::Tensor through_head = in[2].matmul(head.tensor.t()).sum(0).expand({3, 40, 11});
      return uses_rows && uses_head ? rows.to(at::kFloat).sum(-1, true) + through_head
             : uses_rows            ? rows.to(at::kFloat)
                                    : through_head;
    };
  }
  static Op reference_of(bool uses_rows, bool uses_head) {
    return [=](const auto& in) {
      const at::Tensor rows = reference::embedding(in[0], in[1]);
      const at::Tensor through_head = in[2].matmul(in[1].t()).sum(0).expand({3, 40, 11});
      return uses_rows && uses_head ? rows.sum(-1, true) + through_head : uses_rows ? rows : through_head;
    };
  }
};

TEST_P(TiedEmbeddings, AddTheGradientOfTheRowsToTheHeads) {
  const at::Tensor tokens = at::arange(120, at::kLong).square().remainder(11).view({3, 40});
  const std::vector<at::Tensor> inputs = {tokens, random_tensor({11, 7}, 1), random_tensor({5, 7}, 2)};
  const double tolerance = GetParam() == at::kFloat ? kFloatTolerance : kBFloat16Tolerance;
  for (const auto& [uses_rows, uses_head] : {std::pair(true, true), std::pair(true, false), std::pair(false, true)}) {
    SCOPED_TRACE(testing::Message() << "rows " << uses_rows << ", head " << uses_head);
    expect_matches(model(GetParam(), uses_rows, uses_head), reference_of(uses_rows, uses_head), inputs, tolerance);
    expect_same_bits(model(GetParam(), uses_rows, uses_head), inputs);
  }
}

INSTANTIATE_TEST_SUITE_P(Types, TiedEmbeddings, testing::Values(at::kFloat, at::kBFloat16, at::kHalf),
                         [](const auto& type) { return std::string(c10::toString(type.param)); });

// In place where the gradient is nobody else's; one that a hook keeps must stay as it was.
TEST(TiedEmbedding, LeavesAGradientThatSomebodyElseHolds) {
  const at::Tensor tokens = at::tensor({std::int64_t{1}, std::int64_t{3}}, at::kLong), threes = at::full({5, 2}, 3.0F);
  for (const bool is_held : {false, true}) {
    const at::Tensor weight = random_tensor({5, 2}, 1).requires_grad_();
    const auto [rows, head] = tied_embedding(tokens, weight, at::kFloat);
    at::Tensor held;
    if (is_held) {
      head.tensor.register_hook([&held](const at::Tensor& gradient) { held = gradient; });
    }
    (rows.sum() + (head.tensor * threes).sum()).backward();
    EXPECT_TRUE(weight.grad().equal(at::tensor({3.0F, 4.0F, 3.0F, 4.0F, 3.0F}).unsqueeze(1).expand({5, 2})));
    EXPECT_TRUE(!is_held || held.equal(threes));
  }
}

TEST(Embedding, RefusesATokenOutsideTheVocabulary) {
  const at::Tensor weight = random_tensor({11, 7}, 1);
  for (const std::int64_t token : {std::int64_t{11}, std::int64_t{-3}}) {
    expect_error([&] { embedding(at::tensor({std::int64_t{1}, token}, at::kLong), weight, at::kFloat); },
                 fmt::format("token {} is not in the vocabulary of size 11", token));
  }
}

}  // namespace
}  // namespace rhea::ops
