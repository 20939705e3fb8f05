// The routers' metrics, against values that can be counted.
#include "rhea/models/blocks/router_statistics.h"

#include "rhea/optim/optimizer.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

// One sequence, whose last token is no target. Each token gives its expert 0.7, and the other three 0.1.
std::vector<std::pair<std::string, double>> metrics_of_routing(RouterStatistics& statistics,
                                                               const std::vector<std::int64_t>& experts) {
  const at::Tensor chosen = at::tensor(experts, at::kLong).view({1, -1, 1});
  const at::Tensor probabilities = chosen.new_full({1, chosen.size(1), 4}, 0.1, at::kFloat).scatter_(-1, chosen, 0.7);
  const at::Tensor labels = chosen.squeeze(-1).clone();
  labels[0][-1] = -100;
  {
    const RouterRecording recording(&statistics, labels);
    statistics.record(0, probabilities, chosen);
  }
  statistics.record(0, probabilities, chosen * 0);  // as a recomputation would
  return statistics.summarize(statistics.take_sums());
}

TEST(RouterStatistics, CountsTheTargetsOnce) {
  RouterStatistics statistics(4, 1);
  statistics.add_router();
  const auto even = metrics_of_routing(statistics, {0, 1, 2, 3, 0});
  for (const auto& [name, value] : even) {
    EXPECT_NEAR(value, 1, 1e-6) << name;
  }
  const auto uneven = metrics_of_routing(statistics, {0, 0, 0, 1, 2});
  EXPECT_NEAR(uneven[0].second, 4 * ((0.75 * 0.55) + (0.25 * 0.25)), 1e-6);
  EXPECT_EQ(uneven[1], (std::pair<std::string, double>("max_load", 3)));
  EXPECT_EQ(uneven[2], (std::pair<std::string, double>("min_load", 0)));
}

// The prompt chooses expert 1 three times, the targets choose 0 and 2, and the padding chooses 3.
TEST(RouterStatistics, MovesTheBiasAgainstTheLoadsWithoutPadding) {
  const Parameter bias{
      .name = "layers.0.moe.choice.bias", .shape = {4}, .initializer = {}, .tensor = at::zeros({4}).set_requires_grad(true)};
  RouterStatistics statistics(4, 1);
  statistics.add_router();
  statistics.add_balancing_bias(bias);
  const at::Tensor chosen = at::tensor({1, 1, 1, 0, 2, 3, 3, 3, 3}, at::kLong).view({1, -1, 1});
  {
    const RouterRecording recording(&statistics, at::tensor({-100, -100, -100, 7, 7, -100, -100, -100, -100}).unsqueeze(0));
    statistics.record(0, at::zeros({1, chosen.size(1), 4}), chosen);
  }
  statistics.set_bias_gradients(statistics.take_sums());
  EXPECT_LT(bias.tensor.grad().norm().item<double>(), 1e-10);
  build_optimizer(OptimizerOptions{.expert_bias_rate = 0.5}, {{bias.name, bias.tensor}})->step(/*lr=*/3);
  EXPECT_TRUE(bias.tensor.equal(at::tensor({0.25F, -0.75F, 0.25F, 0.25F}))) << bias.tensor;
}

TEST(RouterStatistics, WarnsOnceOfALastingCollapse) {
  RouterStatistics statistics(4, 1);
  statistics.add_router();
  const auto log_of = [&statistics](int steps, const std::vector<std::int64_t>& experts) {
    testing::internal::CaptureStderr();
    for (int step = 0; step < steps; ++step) {
      metrics_of_routing(statistics, experts);
    }
    return testing::internal::GetCapturedStderr();
  };
  EXPECT_EQ(log_of(19, {2, 2, 2, 2, 0}), "");
  EXPECT_EQ(log_of(30, {2, 2, 2, 1, 0}), "");
  EXPECT_NE(log_of(20, {2, 2, 2, 2, 0}).find("collapsed"), std::string::npos);
  EXPECT_EQ(log_of(30, {2, 2, 2, 2, 0}), "");
}

}  // namespace
}  // namespace rhea
