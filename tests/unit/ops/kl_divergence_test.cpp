#include "rhea/ops/kl_divergence.h"

#include "compare.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/tensor.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace rhea::ops {
namespace {

// With the mask, these are three blocks, of which the last is partial.
constexpr std::int64_t kKlTokens = 800, kStudentDim = 24, kTeacherDim = 40;

at::Tensor kl_mask() {
  return at::arange(kKlTokens).remainder(3).ne(0);
}

LazyLogits random_teacher(std::int64_t vocab) {
  return {.hidden = random_tensor({kKlTokens, kTeacherDim}, 1), .head = random_tensor({vocab, kTeacherDim}, 2) * 0.3};
}

at::Tensor reference_kl(const at::Tensor& hidden, const at::Tensor& head, const LazyLogits& teacher, const KlOptions& options) {
  const std::int64_t vocab = std::min(head.size(0), teacher.head.rows());
  const auto log_probs = [&](const at::Tensor& x, const at::Tensor& weight) {
    return (x.to(at::kDouble).mm(weight.to(at::kDouble).narrow(0, 0, vocab).t()) / options.temperature).log_softmax(1);
  };
  const at::Tensor ours = log_probs(hidden, head), theirs = log_probs(teacher.hidden, teacher.head.tensor);
  const at::Tensor terms = options.is_reverse ? ours.exp() * (ours - theirs) : theirs.exp() * (theirs - ours);
  return (terms.sum(1) * kl_mask()).sum();
}

TEST(KlDivergence, MatchesAutogradForOtherWidthsAndPaddedVocabularies) {
  const std::vector inputs = {random_tensor({kKlTokens, kStudentDim}, 3), random_tensor({1100, kStudentDim}, 4) * 0.3};
  for (const std::int64_t vocab : {1090, 1100, 1110}) {
    for (const KlOptions& options : {KlOptions{}, KlOptions{.is_reverse = true, .temperature = 1.5}}) {
      const LazyLogits teacher = random_teacher(vocab);
      const Op op = [&](const auto& x) { return linear_kl_divergence({x[0], x[1]}, teacher, kl_mask(), options).loss; };
      expect_matches(op, [&](const auto& x) { return reference_kl(x[0], x[1], teacher, options); }, inputs, kFloatTolerance);
    }
  }
}

TEST(KlDivergence, TrainsTokenRowsOfAFrozenHead) {
  const at::Tensor frozen = random_tensor({50, kStudentDim}, 4) * 0.3, ids = at::tensor({7, 2}, at::kLong);
  const LazyLogits teacher = random_teacher(50);
  const Op op = [&](const auto& x) {
    Weight head(frozen);
    head.token_rows = std::make_shared<TokenRows>(TokenRows{.ids = ids, .values = x[1]});
    return linear_kl_divergence({x[0], head}, teacher, kl_mask(), {}).loss;
  };
  const Op reference = [&](const auto& x) {
    return reference_kl(x[0], frozen.to(at::kDouble).index_copy(0, ids, x[1]), teacher, {});
  };
  expect_matches(op, reference, {random_tensor({kKlTokens, kStudentDim}, 3), random_tensor({2, kStudentDim}, 5) * 0.3},
                 kFloatTolerance);
}

TEST(KlDivergence, RejectsAMaskOfAnotherLength) {
  const LazyLogits teacher = random_teacher(50);
  expect_error([&] { linear_kl_divergence(teacher, teacher, kl_mask().narrow(0, 0, 5), {}); }, "mask [tokens] bool");
}

}  // namespace
}  // namespace rhea::ops
