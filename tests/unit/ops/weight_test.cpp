// Products with frozen weights: quantised, of another dtype than the activations, and with a low-rank addition.
#include "rhea/ops/weight.h"

#include "compare.h"
#include "rhea/ops/cpu/thin_gemm.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/device/fusions/dequantize.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/reference.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/randint.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>
#include <gtest/gtest.h>

#include <cstring>
#include <limits>

namespace rhea::ops {
namespace {

constexpr GgmlType kTypes[] = {GgmlType::kF32,  GgmlType::kF16,  GgmlType::kBF16, GgmlType::kQ4_0,
                               GgmlType::kQ4_1, GgmlType::kQ5_0, GgmlType::kQ5_1, GgmlType::kQ8_0,
                               GgmlType::kQ4_K, GgmlType::kQ5_K, GgmlType::kQ6_K, GgmlType::kMXFP4};

bool is_quantised(GgmlType type) {
  return ggml_block(type).elements > 1;
}

// Random numbers of the type, some hundredths in size.
Weight random_weight(GgmlType type, std::int64_t rows, std::int64_t columns) {
  if (!is_quantised(type)) {
    const at::ScalarType dtype = type == GgmlType::kF32 ? at::kFloat : type == GgmlType::kF16 ? at::kHalf : at::kBFloat16;
    return Weight((random_tensor({rows, columns}, 5) * 0.03).to(dtype));
  }
  const GgmlBlock block = ggml_block(type);
  const at::Tensor bytes = at::randint(0, 256, {rows, columns / block.elements * block.bytes}, at::kByte);
  if (type == GgmlType::kMXFP4) {
    bytes.view({-1, block.bytes}).select(1, 0).remainder_(4).add_(118);
    return {bytes, type};
  }
  // Its fp16 scales, at the beginning, or in Q6_K at the end.
  const std::int64_t first = type == GgmlType::kQ6_K ? 208 : 0, scales = block.elements == 256 && first == 0 ? 2 : 1;
  const bool has_offset = type == GgmlType::kQ4_1 || type == GgmlType::kQ5_1;
  for (std::int64_t i = 0; i < bytes.numel(); i += block.bytes) {
    for (std::int64_t j = 0; j < (has_offset ? 2 : scales); ++j) {
      // They differ between blocks, and some of the K-quants' are subnormal.
      const at::Half scale = (block.elements == 256 ? 2e-5F : 4e-4F) * static_cast<float>(1 + (i / block.bytes + 3 * j) % 7);
      std::memcpy(bytes.mutable_data_ptr<std::uint8_t>() + i + first + 2 * j, &scale, sizeof(scale));
    }
  }
  return {bytes, type};
}

class FrozenWeight : public testing::TestWithParam<GgmlType> {};

TEST_P(FrozenWeight, AtenOpsDequantizeToTheSameBits) {
  const Weight weight = random_weight(GetParam(), 7, 512);
  const at::Tensor values = dequantize_rows(weight.tensor.view(at::kByte), GetParam(), at::kFloat);
  EXPECT_TRUE(values.equal(weight.unpacked(at::kFloat).to(at::kFloat)));
}

TEST_P(FrozenWeight, ThinProductsMatchThoseOfTheUnpackedMatrix) {
  for (const std::int64_t rows : {1, 3, 8, 13}) {
    // Plain rows may have any length.
    const std::int64_t columns = is_quantised(GetParam()) ? 512 : 517, out = rows == 3 ? 2 : 101;
    const Weight weight = random_weight(GetParam(), out, columns);
    const at::Tensor x = random_tensor({rows, columns}, 1), matrix = weight.unpacked(at::kFloat).to(at::kFloat);
    const at::Tensor expected = reference::linear(x.to(at::kDouble), matrix.to(at::kDouble), {});
    // x is rounded to 16 bits for quantised weights: by at most 2^-16 of the largest number in each group of 32.
    const double tolerance = is_quantised(GetParam()) ? 1e-4 : kFloatTolerance;
    ASSERT_TRUE(cpu::is_thin(x, weight));
    on_each_instruction_set([&] {
      EXPECT_TRUE(weight.unpacked(at::kFloat).equal(matrix));
      EXPECT_LE(relative_error(cpu::thin_gemm(x, weight), expected), tolerance);
    });
  }
}

// Covers every register tile, a second batch of rows, and a partial panel of the weight.
TEST_P(FrozenWeight, InferenceRowsAreBitwiseIndependentOfTheBatch) {
  const c10::NoGradGuard no_grad;
  const std::int64_t columns = is_quantised(GetParam()) ? 512 : 517;
  const Weight weight = random_weight(GetParam(), 43, columns);
  const LowRank adapter{.down = random_tensor({8, columns}, 2), .up = random_tensor({43, 8}, 3), .scale = 0.01};
  const at::Tensor x = random_tensor({143, columns}, 1), bias = random_tensor({43}, 4);
  on_each_instruction_set([&] {
    const at::Tensor all = linear(x, weight, bias, &adapter);
    for (const std::int64_t count : {1, 2, 3, 4, 5, 6, 7, 8, 15, 17, 33}) {
      const std::int64_t first = x.size(0) - count;
      EXPECT_TRUE(linear(x.narrow(0, first, count), weight, bias, &adapter).equal(all.narrow(0, first, count))) << count;
    }
    EXPECT_EQ(linear(x.narrow(0, 0, 0), weight).sizes(), (at::IntArrayRef{0, 43}));
  });
}

// Covers full and partial blocks of the outputs and of the rank.
TEST(ThinGemm, AddsAnAdapterAsFloat64Does) {
  const at::Tensor x = random_tensor({5, 40}, 1), weight = random_tensor({150, 40}, 2);
  const LowRank adapter{.down = random_tensor({37, 40}, 3), .up = random_tensor({150, 37}, 4), .scale = 0.25};
  const at::Tensor merged = weight.to(at::kDouble).addmm(adapter.up.to(at::kDouble), adapter.down.to(at::kDouble), 1, 0.25);
  const at::Tensor expected = x.to(at::kDouble).mm(merged.t());
  const Projection projection{.weight = weight, .addition = &adapter};
  on_each_instruction_set([&] {
    const at::Tensor y = cpu::thin_gemms(x, {&projection, 1}).front();
    EXPECT_LE(relative_error(y, expected), kFloatTolerance);
  });
}

// The first forward pass of a checkpoint runs without gradients, and must not take the inference kernels.
TEST_P(FrozenWeight, ActivationCheckpointingKeepsTheTrainingKernels) {
  const Weight weight = random_weight(GetParam(), 64, 512);
  const at::Tensor x = random_tensor({40, 512}, 1).set_requires_grad(true);
  EXPECT_TRUE(checkpoint([&](const at::Tensor& in) { return linear(in, weight); }, x).equal(linear(x, weight)));
}

TEST_P(FrozenWeight, WhatIsNotANumberStaysSo) {
  const Weight weight = random_weight(GetParam(), 5, 512);
  for (const float value : {std::numeric_limits<float>::infinity(), std::numeric_limits<float>::quiet_NaN()}) {
    at::Tensor x = random_tensor({1, 512}, 1);
    x[0][40] = value;
    EXPECT_FALSE(cpu::thin_gemm(x, weight).isfinite().any().item<bool>());
  }
  EXPECT_TRUE(cpu::thin_gemm(at::zeros({1, 512}), weight).equal(at::zeros({1, 5})));
}

TEST_P(FrozenWeight, LinearMatchesTheReferenceWithItsGradient) {
  const Weight weight = random_weight(GetParam(), 300, 512);
  const at::Tensor matrix = weight.unpacked(at::kFloat).to(at::kFloat);
  const Op op = [&](const std::vector<at::Tensor>& in) { return linear(in[0], weight, in[1]); };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    return reference::linear(in[0], matrix.to(in[0].scalar_type()), in[1]);
  };
  const at::Tensor bias = random_tensor({300}, 2);
  expect_matches(op, plain, {random_tensor({40, 512}, 3), at::Tensor()}, kFloatTolerance);
  expect_matches(op, plain, {random_tensor({40, 512}, 3), bias}, kFloatTolerance);
  // Both operands are rounded to int16: see integer_gemm_test.cpp.
  const Op int16 = [&](const std::vector<at::Tensor>& in) {
    Weight rounded(weight.tensor, weight.blocks);
    rounded.formats = {MatmulFormat::kInt16, MatmulFormat::kInt16};
    return linear(in[0], rounded, in[1]);
  };
  expect_matches(int16, plain, {random_tensor({40, 512}, 3), bias}, 4e-4);
  // The weight is rounded to bf16 for the product.
  expect_matches(op, plain, {random_tensor({40, 512}, 3, at::kBFloat16), at::Tensor()}, 2 * kBFloat16Tolerance);
}

TEST_P(FrozenWeight, CrossEntropyMatchesTheReferenceWithItsGradient) {
  const Weight head = random_weight(GetParam(), 700, 256);
  const at::Tensor matrix = head.unpacked(at::kFloat).to(at::kFloat), labels = at::randint(0, 700, {600}, at::kLong);
  const Op op = [&](const std::vector<at::Tensor>& in) { return linear_cross_entropy(in[0], head, labels); };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    return reference::linear_cross_entropy(in[0], matrix.to(in[0].scalar_type()), labels, -100);
  };
  expect_matches(op, plain, {random_tensor({600, 256}, 1)}, kFloatTolerance);
}

INSTANTIATE_TEST_SUITE_P(Types, FrozenWeight, testing::ValuesIn(kTypes),
                         [](const auto& type) { return std::string(ggml_block(type.param).name); });

// More than one panel, the last one narrower than the others.
TEST(WeightPanels, CoverTheWholeMatrix) {
  const Weight weight = random_weight(GgmlType::kQ8_0, 1120, 4096);
  const at::Tensor matrix = weight.unpacked(at::kFloat);
  const Op op = [&](const std::vector<at::Tensor>& in) { return linear(in[0], weight); };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    return reference::linear(in[0], matrix.to(in[0].scalar_type()), {});
  };
  expect_matches(op, plain, {random_tensor({20, 4096}, 1)}, 2 * kFloatTolerance);
}

class LowRankAddition : public testing::Test {
 protected:
  static constexpr double kScale = 2.5;
  // Inputs: x, weight, bias, down, up.
  static at::Tensor op(const std::vector<at::Tensor>& in) {
    const LowRank addition{.down = in[3], .up = in[4], .scale = kScale};
    return linear(in[0], in[1], in[2], &addition);
  }
  static at::Tensor plain(const std::vector<at::Tensor>& in) {
    const at::Tensor u = reference::linear(in[0], in[3], {});
    return reference::linear(in[0], in[1], in[2]) + kScale * reference::linear(u, in[4], {});
  }
  static std::vector<at::Tensor> inputs(std::int64_t rows, const at::Tensor& bias, at::ScalarType dtype = at::kFloat) {
    const auto rounded = [&](const at::Tensor& x) { return x.to(dtype).to(at::kFloat); };
    return {random_tensor({2, rows, 96}, 1, dtype), rounded(random_tensor({130, 96}, 2)), bias,
            rounded(random_tensor({8, 96}, 4)), rounded(random_tensor({130, 8}, 5))};
  }
};

TEST_F(LowRankAddition, MatchesTheReferenceWithAllGradients) {
  for (const at::Tensor& bias : {at::Tensor(), random_tensor({130}, 3)}) {
    expect_matches(op, plain, inputs(5, bias), kFloatTolerance);
    expect_matches(op, plain, inputs(70, bias), kFloatTolerance);
    expect_matches(op, plain, inputs(70, bias, at::kBFloat16), 2 * kBFloat16Tolerance);
  }
}

TEST_F(LowRankAddition, WithoutGradientIsTheSame) {
  const std::vector<at::Tensor> in = inputs(3, random_tensor({130}, 3));
  EXPECT_LE(relative_error(op(in), plain(in)), kFloatTolerance);
}

// So the first loss of a run is the base model's.
TEST_F(LowRankAddition, OfZerosChangesNoBit) {
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    std::vector<at::Tensor> in = inputs(70, {}, dtype);
    in[0].set_requires_grad(true);
    in[4] = at::zeros_like(in[4]);
    EXPECT_TRUE(op(in).equal(linear(in[0], in[1])));
  }
}

}  // namespace
}  // namespace rhea::ops
