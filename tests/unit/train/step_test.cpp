// When an update is made, when it is skipped, and when the run must end.
#include "rhea/train/step.h"

#include "rhea/core/error.h"
#include "rhea/data/loader/batch.h"
#include "rhea/distributed/process_group.h"
#include "rhea/models/build_model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/optim/outlier_guard.h"
#include "rhea/train/gradients.h"
#include "rhea/train/mixed_precision.h"
#include "rhea/train/progress.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/equal.h>
#include <gtest/gtest.h>

#include <limits>

namespace rhea {
namespace {

class OptimizerStep : public ::testing::Test {
 protected:
  void prepare(const char* precision_name) {
    model_ = build_model({.flavor = "debugmodel_2l", .vocab_size = 64, .max_seq_len = 16});
    model_->materialize(at::kCPU, 3);
    precision_.emplace(precision_name, *model_, at::kCPU);
    optimizer_ = build_optimizer(OptimizerOptions{.name = "SGD"}, named_parameters(*model_));
    batch_.inputs.tokens = at::arange(16, at::kLong).unsqueeze(0);
    batch_.labels = batch_.inputs.tokens + 1;
    batch_.valid_labels = 16;
  }

  Update step(OutlierGuard* guard = nullptr) {
    const StepLosses losses = compute_gradients(*model_, {&batch_, 1}, *alone_, *precision_);
    const at::Tensor before = first().clone();
    const Update update = run_optimizer_step(*optimizer_, 0.1, *precision_, guard, totals_of(losses), progress_);
    EXPECT_EQ(at::equal(before, first()), update != Update::kMade);
    return update;
  }

  StepTotals totals_of(const StepLosses& losses) {
    return compute_global_losses(losses, gradient_norm(*model_, *alone_), 0.0, *alone_);
  }

  at::Tensor first() const { return model_->parameters().front().tensor.detach(); }

  std::shared_ptr<ProcessGroup> alone_ = single_rank_group();
  std::unique_ptr<Model> model_;
  std::optional<MixedPrecision> precision_;
  std::unique_ptr<Optimizer> optimizer_;
  Microbatch batch_;
  Progress progress_;
};

TEST_F(OptimizerStep, UpdatesTheWeights) {
  prepare("float32");
  EXPECT_EQ(step(), Update::kMade);
}

TEST_F(OptimizerStep, PassesOverAStepWithoutTargets) {
  prepare("float32");
  batch_.labels.fill_(kIgnoredLabel);
  batch_.valid_labels = 0;
  EXPECT_EQ(step(), Update::kSkippedNoTargets);
}

TEST_F(OptimizerStep, PassesOverAnOutlier) {
  prepare("float32");
  OutlierGuard guard({.max_loss_z = 3, .window = 4});
  for (const double loss : {1.0, 1.1, 1.0, 1.1}) {
    guard.is_outlier(loss, 1.0);
  }
  EXPECT_EQ(step(&guard), Update::kSkippedOutlier);
}

TEST_F(OptimizerStep, EndsTheRunWhenTheWeightsAreNotFiniteInEveryPrecision) {
  for (const char* precision : {"float32", "bfloat16", "float16"}) {
    prepare(precision);
    first().fill_(std::numeric_limits<float>::quiet_NaN());
    EXPECT_THROW(step(), Error) << precision;
  }
}

TEST_F(OptimizerStep, ShrinksTheLossScaleWhereItHelpsAndEndsTheRunWhereNoneDoes) {
  prepare("float16");
  precision_->load_state({.scale = 1e30, .steps_since_change = 0});
  EXPECT_EQ(step(), Update::kSkippedOverflow);
  EXPECT_EQ(precision_->state()->scale, static_cast<double>(0.5F * 1e30F));
  precision_->load_state({.scale = 1.5e-6, .steps_since_change = 0});
  const StepLosses losses = compute_gradients(*model_, {&batch_, 1}, *alone_, *precision_);
  first();
  model_->parameters().front().tensor.mutable_grad().fill_(std::numeric_limits<float>::infinity());
  precision_->unscale({model_->parameters().front().tensor.grad()}, *alone_);
  EXPECT_THROW(run_optimizer_step(*optimizer_, 0.1, *precision_, nullptr, totals_of(losses), progress_), Error);
}

}  // namespace
}  // namespace rhea
