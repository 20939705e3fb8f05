#include "rhea/core/error.h"
#include "rhea/core/random.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/optim/optimizer.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/full.h>
#include <ATen/ops/logspace.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

namespace rhea {
namespace {

constexpr std::int64_t kRows = 24;
constexpr std::int64_t kColumns = 200;  // three blocks and a short one

at::Tensor gaussian(const std::string& name, at::IntArrayRef shape = {kRows, kColumns}) {
  at::Tensor tensor = at::zeros(shape);
  fill_normal({tensor.data_ptr<float>(), static_cast<std::size_t>(tensor.numel())}, hash_name(name), 0);
  return tensor;
}

// A drift under noise, with sizes that differ a hundredfold within a block.
at::Tensor noisy_gradient(int step) {
  const at::Tensor sizes = at::logspace(-8, -2, kColumns);
  return (gaussian("drift") + gaussian(std::to_string(step))).mul(sizes).to(at::kBFloat16);
}

// Returns how far the steps have moved the rows [first, first + rows) and the columns from `column` on.
at::Tensor displacement(const std::string& name, at::ScalarType dtype, int steps, std::int64_t first = 0,
                        std::int64_t rows = kRows, std::int64_t column = 0) {
  const auto part = [&](const at::Tensor& all) { return all.narrow(0, first, rows).slice(1, column).to(dtype).contiguous(); };
  const at::Tensor start = part(gaussian("weight").mul(0.02).to(at::kBFloat16));
  const at::Tensor weight = start.clone().set_requires_grad(true);
  const auto optimizer = build_optimizer({.name = name, .beta2 = 0.99, .eps = 1e-12}, {{"weight", weight}});
  optimizer->place_shard("weight", {.first = (first * kColumns) + column, .row_stride = kColumns});
  for (int step = 0; step < steps; ++step) {
    weight.mutable_grad() = part(noisy_gradient(step));
    optimizer->step(1e-3);
  }
  return weight.detach().to(at::kFloat) - start.to(at::kFloat);
}

double relative_error(const at::Tensor& found, const at::Tensor& expected) {
  return ((found - expected).norm() / expected.norm()).item<double>();
}

// The oracle is PyTorch's fused kernel.
TEST(CompactAdamW, FollowsFp32AdamW) {
  EXPECT_LT(relative_error(displacement("AdamW8bit", at::kFloat, 1), displacement("AdamW", at::kFloat, 1)), 1e-5);
  const at::Tensor exact = displacement("AdamW", at::kFloat, 200);
  EXPECT_LT(relative_error(displacement("AdamW", at::kBFloat16, 200), exact), 0.04);
  EXPECT_LT(relative_error(displacement("AdamW8bit", at::kFloat, 200), exact), 0.12);
  EXPECT_LT(relative_error(displacement("AdamW8bit", at::kBFloat16, 200), exact), 0.12);
}

TEST(CompactAdamW, KeepsUpdatesBelowTheLastPlace) {
  for (const char* name : {"AdamW", "AdamW8bit"}) {
    const at::Tensor weight = at::full({256, kColumns}, 1.5, at::kBFloat16).set_requires_grad(true);
    const auto optimizer = build_optimizer({.name = name, .weight_decay = 0}, {{"weight", weight}});
    for (int step = 0; step < 100; ++step) {
      weight.mutable_grad() = at::full({256, kColumns}, 1, at::kBFloat16);
      optimizer->step(1e-4);  // an 80th of the last place
    }
    EXPECT_NEAR(weight.to(at::kDouble).mean().item<double>(), 1.49, 2e-4) << name;
  }
}

TEST(CompactAdamW, ShardsGetTheBitsOfTheFullMatrix) {
  const at::Tensor full = displacement("AdamW8bit", at::kBFloat16, 5);
  EXPECT_TRUE(displacement("AdamW8bit", at::kBFloat16, 5, 7, 9, 128).equal(full.narrow(0, 7, 9).slice(1, 128)));
}

std::vector<at::Tensor> after_three_steps(decltype(&ops::adamw_step) update, at::ScalarType dtype, bool is_8bit) {
  const at::Tensor weight = gaussian("weight").mul(0.02).to(dtype);
  std::vector<at::Tensor> state = compact_adamw({.name = is_8bit ? "AdamW8bit" : "AdamW"})->initial_state(weight);
  const at::Tensor none;
  for (int step = 0; step < 3; ++step) {
    update({weight, noisy_gradient(step).to(dtype), state[0], state[1], is_8bit ? state[2] : none, is_8bit ? state[3] : none},
           {.beta1 = 0.9F,
            .beta2 = 0.99F,
            .first_gain = 0.1F,
            .second_gain = 0.01F,
            .eps = 1e-8F,
            .shrink = 0.99F,
            .step_size = 1e-3F,
            .root_correction = 3,
            .key = stream_key(step, "key"),
            .index = {.first = std::int64_t{7} << 30, .row_stride = 1000}});
  }
  state.push_back(weight);
  return state;
}

// They round differently in the last bit of fp32, which now and then decides a code.
TEST(CompactAdamW, AtenOpsMatchTheKernel) {
  for (const auto& [dtype, is_8bit] : {std::pair(at::kBFloat16, false), {at::kBFloat16, true}, {at::kFloat, true}}) {
    const auto fused = after_three_steps(ops::adamw_step, dtype, is_8bit);
    const auto by_aten = after_three_steps(ops::adamw_step_by_aten, dtype, is_8bit);
    for (std::size_t i = 0; i < fused.size(); ++i) {
      const at::Tensor is_same = by_aten[i].to(at::kFloat).isclose(fused[i].to(at::kFloat), 1e-4, 0);
      EXPECT_GT(is_same.to(at::kFloat).mean().item<double>(), 0.995) << i;
    }
  }
}

at::Tensor after_a_step_on_threads(const char* name, int threads) {
  std::vector<NamedTensor> parameters;
  for (const std::int64_t rows : {1001, 3, 0, 700}) {
    const at::Tensor weight = gaussian("weight", {rows, 333}).set_requires_grad(true);
    weight.mutable_grad() = gaussian("gradient", weight.sizes());
    parameters.push_back({"weight" + std::to_string(rows), weight});
  }
  const auto optimizer = build_optimizer({.name = name}, parameters);
  const int before = at::get_num_threads();
  at::set_num_threads(threads);
  optimizer->step(0.1);
  at::set_num_threads(before);
  return at::cat({parameters[0].tensor, parameters[1].tensor, parameters[3].tensor});
}

TEST(CompactAdamW, TensorsShareOneRegionAndKeepTheirBits) {
  for (const char* name : {"AdamW", "AdamW8bit"}) {
    EXPECT_TRUE(after_a_step_on_threads(name, 4).equal(after_a_step_on_threads(name, 1))) << name;
    std::vector<std::int64_t> tasks_by_region;
    const ops::cpu::ScopedTaskRunner counter([&](std::span<const ops::cpu::Stage> stages) {
      tasks_by_region.push_back(0);
      for (const ops::cpu::Stage& stage : stages) {
        tasks_by_region.back() += stage.tasks;
      }
      ops::cpu::run_inline(stages);
    });
    after_a_step_on_threads(name, 4);
    ASSERT_EQ(tasks_by_region.size(), 1U) << name;
    EXPECT_GE(tasks_by_region[0], 8) << name;
  }
}

TEST(CompactAdamW, TakesTwoBytesAndAnEighth) {
  const auto optimizer = build_optimizer({.name = "AdamW8bit"}, {{"weight", at::zeros({8, 128}).set_requires_grad(true)}});
  std::size_t bytes = 0;
  for (const auto& [name, tensor] : optimizer->state()) {
    bytes += name == "step" ? 0 : tensor.nbytes();
  }
  EXPECT_EQ(bytes, 8 * 128 * 17 / 8);
}

TEST(CompactAdamW, OtherRulesRejectBfloat16) {
  EXPECT_THROW(build_optimizer({.name = "SGD"}, {{"weight", at::zeros({2, 2}, at::kBFloat16).set_requires_grad(true)}}), Error);
}

}  // namespace
}  // namespace rhea
