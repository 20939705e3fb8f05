// Every instruction set that this processor has and the kernels were compiled for, not only the best one.
#include "compare.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/adamw/adamw_step.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/norm.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/reference.h"
#include "rhea/ops/rotary_embedding.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

namespace rhea::ops {
namespace {

void expect_matches_on_each(const Op& op, const Op& plain, const std::vector<at::Tensor>& inputs, double tolerance) {
  on_each_instruction_set([&] { expect_matches(op, plain, inputs, tolerance); });
}

TEST(InstructionSets, Attention) {
  const Op op = [](const auto& in) { return causal_attention(in[0], in[1], in[2], in[3]); };
  const Op plain = [](const auto& in) { return reference::causal_attention(in[0], in[1], in[2], in[3]); };
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    const at::Tensor q = random_tensor({1, 101, 4, 40}, 1, dtype), k = random_tensor({1, 101, 2, 40}, 2, dtype),
                     v = random_tensor({1, 101, 2, 40}, 3, dtype);
    const at::Tensor starts = at::arange(101, at::kInt).unsqueeze(0).div(37, "floor").mul(37).to(at::kInt);
    expect_matches_on_each(op, plain, {q, k, v, starts}, dtype == at::kFloat ? 3 * kFloatTolerance : 2 * kBFloat16Tolerance);
  }
}

TEST(InstructionSets, ElementWiseAndRowWise) {
  const auto [cos, sin] = rope_tables(70, 64, {.theta = 10000.0});
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    const double tolerance = dtype == at::kFloat ? kFloatTolerance : kBFloat16Tolerance;
    expect_matches_on_each([](const auto& in) { return swiglu(in[0], in[1]); },
                           [](const auto& in) { return reference::swiglu(in[0], in[1]); },
                           {random_tensor({1003}, 1, dtype), random_tensor({1003}, 2, dtype)}, tolerance);
    expect_matches_on_each([](const auto& in) { return gelu_tanh(in[0]); },
                           [](const auto& in) { return reference::gelu_tanh(in[0]); }, {random_tensor({1003}, 1, dtype)},
                           tolerance);
    expect_matches_on_each([](const auto& in) { return layer_norm(in[0], in[1], in[2], 1e-5); },
                           [](const auto& in) { return reference::layer_norm(in[0], in[1], in[2], 1e-5); },
                           {random_tensor({301, 77}, 1, dtype), random_tensor({77}, 2), random_tensor({77}, 3)}, tolerance);
    expect_matches_on_each([](const auto& in) { return rms_norm(in[0], in[1], 1e-5); },
                           [](const auto& in) { return reference::rms_norm(in[0], in[1], 1e-5); },
                           {random_tensor({301, 77}, 1, dtype), random_tensor({77}, 2)}, tolerance);
    expect_matches_on_each([&](const auto& in) { return rotary_embedding(in[0], cos, sin, {}, 0); },
                           [&](const auto& in) { return reference::rotary_embedding(in[0], cos, sin, {}, 0); },
                           {random_tensor({2, 33, 3, 70}, 1, dtype)}, tolerance);
  }
}

TEST(InstructionSets, CrossEntropy) {
  expect_matches_on_each([](const auto& in) { return linear_cross_entropy(in[0], in[1], in[2]); },
                         [](const auto& in) { return reference::linear_cross_entropy(in[0], in[1], in[2], -100); },
                         {random_tensor({90, 16}, 1), random_tensor({333, 16}, 2), at::arange(90, at::kLong).mul(3)},
                         kFloatTolerance);
}

void expect_same_bits_on_each(const std::function<at::Tensor()>& compute) {
  const at::Tensor best = compute();
  on_each_instruction_set([&] { EXPECT_TRUE(compute().equal(best)); });
}

TEST(InstructionSets, QuantizeToTheSameBits) {
  const at::Tensor weight = random_tensor({256, 1024}, 1);
  for (const GgmlType type : {GgmlType::kQ4_K, GgmlType::kQ6_K}) {
    expect_same_bits_on_each([&] { return quantize(weight, type); });
  }
}

TEST(InstructionSets, AdamW8bitUpdatesToTheSameBits) {
  expect_same_bits_on_each([] {
    const at::Tensor weight = random_tensor({24, 200}, 1);
    const at::Tensor first = at::zeros({24, 200}, at::kChar);
    const at::Tensor second = at::zeros({24, 200}, at::kByte);
    const at::Tensor scales = at::zeros({2, 24, 4});
    for (std::uint64_t step = 2; step < 5; ++step) {
      adamw_step({weight, random_tensor({24, 200}, step), first, second, scales[0], scales[1]}, {.beta1 = 0.9F,
                                                                                                 .beta2 = 0.99F,
                                                                                                 .first_gain = 0.1F,
                                                                                                 .second_gain = 0.01F,
                                                                                                 .eps = 1e-8F,
                                                                                                 .shrink = 0.99F,
                                                                                                 .step_size = 0.1F,
                                                                                                 .key = step});
    }
    return weight;
  });
}

}  // namespace
}  // namespace rhea::ops
