#include "rhea/finetune/classifier/discriminant.h"

#include <ATen/ATen.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

// The labels' means are two standard deviations apart, for which the least loss is 0.356.
TEST(Discriminant, StaysCalibratedOnManyRows) {
  constexpr std::int64_t kRows = 200'000;
  at::manual_seed(0);
  const at::Tensor places = at::arange(kRows, at::kLong);
  const at::Tensor labels = places.remainder(2);
  const at::Tensor states = at::randn({kRows, 4}, at::kDouble);
  states.select(1, 0).add_(2 * labels - 1);
  states.select(1, 1).mul_(0.1).add_(10);  // nearly constant, to carry the bias
  const at::Tensor folds = places.floor_divide(2).remainder(kFolds);
  folds.narrow(0, 0, 2).fill_(kNoFold);
  EXPECT_LT(fit_discriminant({.states = states, .labels = labels, .folds = folds}).loss, 0.37);
}

}  // namespace
}  // namespace rhea
