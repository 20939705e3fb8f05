#include "rhea/ops/fused_linear.h"

#include "compare.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/quantize.h"
#include "simulated_team.h"

#include <ATen/ops/cat.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

#include <array>

namespace rhea::ops {
namespace {

// The q, k and v projections of SmolLM2-135M, with adapters of different ranks.
class FusedLinear : public testing::Test {
 protected:
  static constexpr std::int64_t kDim = 576;
  static constexpr std::array<std::int64_t, 3> kOutputs = {576, 192, 192};
  static constexpr std::array<std::int64_t, 3> kRanks = {16, 5, 40};

  // Returns x, and then down and up of each adapter.
  static std::vector<at::Tensor> inputs(std::int64_t rows, at::ScalarType dtype) {
    std::vector<at::Tensor> all = {random_tensor({1, rows, kDim}, 1, dtype)};
    for (std::size_t i = 0; i < kOutputs.size(); ++i) {
      all.push_back(random_tensor({kRanks[i], kDim}, 10 + i));
      all.push_back(random_tensor({kOutputs[i], kRanks[i]}, 20 + i));
    }
    return all;
  }

  static std::vector<Weight> weights(bool int16, bool quantized) {
    std::vector<Weight> all;
    for (const std::int64_t outputs : kOutputs) {
      const at::Tensor values = random_tensor({outputs, kDim}, 30 + all.size(), at::kBFloat16);
      all.push_back(quantized ? Weight(quantize(values, GgmlType::kQ8_0), GgmlType::kQ8_0) : Weight(values));
      all.back().formats = int16 ? IntegerFormats{MatmulFormat::kInt16, MatmulFormat::kInt16} : IntegerFormats();
    }
    return all;
  }

  // Joins the first `used` outputs.
  static Op op(const std::vector<Weight>& matrices, bool fused, std::size_t used = 3) {
    return [=](const std::vector<at::Tensor>& in) {
      std::array<LowRank, 3> adapters;
      std::vector<Projection> projections;
      for (std::size_t i = 0; i < adapters.size(); ++i) {
        adapters[i] = {.down = in[(2 * i) + 1], .up = in[(2 * i) + 2], .scale = 0.3};
        projections.push_back({.weight = matrices[i], .addition = &adapters[i]});
      }
      std::vector<at::Tensor> outputs = fused ? fused_linear(in[0], projections) : std::vector<at::Tensor>();
      for (std::size_t i = outputs.size(); i < used; ++i) {
        outputs.push_back(linear(in[0], matrices[i], {}, &adapters[i]));
      }
      outputs.resize(used);
      return at::cat(outputs, -1);
    };
  }

  static void expect_training_as_separate_layers(at::ScalarType dtype, bool int16, double tolerance) {
    const std::vector<Weight> matrices = weights(int16, /*quantized=*/false);
    const std::vector<at::Tensor> in = inputs(139, dtype);
    std::vector<at::Tensor> expected = run_with_gradients(op(matrices, /*fused=*/false), in);
    for (const int threads : {1, 2, 64}) {
      const cpu::SimulatedTeam team(threads);
      const std::vector<at::Tensor> results = run_with_gradients(op(matrices, /*fused=*/true), in);
      EXPECT_EQ(team.regions(), threads == 1 ? 0 : 2);
      if (threads == 1) {  // the gradient of x is summed in another order
        EXPECT_LE(relative_error(results[1], expected[1]), tolerance);
        expected[1] = results[1];
      }
      for (std::size_t i = 0; i < results.size(); ++i) {
        EXPECT_TRUE(results[i].equal(expected[i])) << dtype << ", " << threads << " threads, result " << i;
      }
    }
  }
};

TEST_F(FusedLinear, TrainsInOneRegionEachWayOnAnyNumberOfThreads) {
  expect_training_as_separate_layers(at::kFloat, /*int16=*/true, 0);
  expect_training_as_separate_layers(at::kFloat, /*int16=*/false, kFloatTolerance);
  expect_training_as_separate_layers(at::kBFloat16, /*int16=*/false, 3 * kBFloat16Tolerance);  // three layers round
}

TEST_F(FusedLinear, GivesNoGradientToAnUnusedProjection) {
  const std::vector<Weight> matrices = weights(/*int16=*/false, /*quantized=*/false);
  const std::vector<at::Tensor> in = inputs(20, at::kFloat);
  const std::vector<at::Tensor> results = run_with_gradients(op(matrices, /*fused=*/true, /*used=*/1), in);
  EXPECT_TRUE(results[1].equal(run_with_gradients(op(matrices, /*fused=*/false, /*used=*/1), in)[1]));
  EXPECT_FALSE(results.back().defined());
}

TEST_F(FusedLinear, DecodesInOneRegionWithSeveralTasksPerThread) {
  const c10::NoGradGuard no_grad;
  for (const bool quantized : {false, true}) {
    const std::vector<Weight> matrices = weights(/*int16=*/false, quantized);
    for (const std::int64_t rows : {32, 139}) {
      const std::vector<at::Tensor> in = inputs(rows, at::kFloat);
      const at::Tensor expected = op(matrices, /*fused=*/false)(in);
      const cpu::SimulatedTeam team(16);
      EXPECT_TRUE(op(matrices, /*fused=*/true)(in).equal(expected));
      EXPECT_EQ(team.regions(), 1);
      EXPECT_GE(team.tasks_in_last_phase(), 3 * 16);
    }
  }
}

}  // namespace
}  // namespace rhea::ops
