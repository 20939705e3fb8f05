#include "gemm_kernels.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/embedding.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/panel_cache.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/reference.h"
#include "rhea/ops/weight_gemm.h"
#include "simulated_team.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/eye.h>
#include <ATen/ops/full.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>
#include <hwy/targets.h>

#include <array>
#include <limits>

namespace rhea::ops {
namespace {

// A block of 320 values with norm 46300 has an RMS of 2588 steps, and rounding errs by 0.29 steps: 1.1e-4 per operand, 1.6e-4
// for two. The tolerance leaves room for the maximum over a matrix.
constexpr double kInt16Tolerance = 4e-4;

// Each operand has an RMS of about 36 steps, and rounding errs by 0.29 steps: 1.2% for both.
constexpr double kInt8Tolerance = 0.014;

using cpu::GemmKernel;
using cpu::on_each_kernel;
using cpu::tiled_product;
using enum MatmulFormat;

void on_each_integer_kernel(const std::function<void(const GemmKernel&)>& check) {
  on_each_kernel(kInt16, check);
  on_each_kernel(kInt8, check);
}

at::Tensor exact_product(const at::Tensor& a, const at::Tensor& b) {
  return a.to(at::kDouble).mm(b.to(at::kDouble));
}

double error_of_norm(const at::Tensor& product, const at::Tensor& exact) {
  return ((product - exact).norm() / exact.norm()).item<double>();
}

void expect_near(const GemmKernel& kernel, const at::Tensor& product, const at::Tensor& exact) {
  if (kernel.format == kInt16) {
    EXPECT_LE(relative_error(product, exact), kInt16Tolerance);
  } else {
    EXPECT_LE(error_of_norm(product, exact), kInt8Tolerance);
  }
}

Weight integer_weight(const at::Tensor& matrix, MatmulFormat backward = kInt16) {
  Weight weight(matrix);
  weight.formats = {kInt16, backward};
  return weight;
}

Weight with_cache(Weight weight, PanelCache::Options options = {}) {
  weight.panels = std::make_shared<PanelCache>(std::move(options));
  weight.panels->follow(weight.tensor);
  return weight;
}

// Partial tiles, panels and blocks, and more than one part of the inner dimension.
TEST(IntegerGemm, MatchesFloat64InBothDirections) {
  for (const auto& [m, k, n] : {std::array<std::int64_t, 3>{21, 5, 33}, {25, 333, 130}, {13, 4200, 70}}) {
    for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
      const at::Tensor a = random_tensor({k, m}, 1, dtype).t();
      const at::Tensor b = random_tensor({k, n}, 2, at::kBFloat16);
      const LowRankTerm term{random_tensor({m, 3}, 3, dtype), random_tensor({n, 3}, 4, dtype).t()};
      on_each_integer_kernel([&](const GemmKernel& kernel) {
        const at::Tensor sum = tiled_product(kernel, {a, b, false, term});
        expect_near(kernel, sum - exact_product(term.left, term.right), exact_product(a, b));
        EXPECT_TRUE(tiled_product(kernel, {a.contiguous(), b.t().contiguous(), true, term}).equal(sum));
      });
    }
  }
}

// The checksums are the same on x86 and on Arm. SSE4 has no fused multiply-add, so it rounds the scales differently.
TEST(IntegerGemm, GivesTheSameBitsWithAnyInstructionsThreadsAndRows) {
  const auto values = [](std::int64_t rows, std::int64_t columns) {
    const at::Tensor index = at::arange(rows * columns).view({rows, columns});
    return (index * index % 8191 - 4095).to(at::kFloat) * 0.37F;
  };
  const at::Tensor a = values(29, 2300);
  const at::Tensor b = values(2300, 200);
  on_each_integer_kernel([&](const GemmKernel& kernel) {
    const at::Tensor all = tiled_product(kernel, {a, b});
    if (hwy::SupportedTargets() != HWY_SSE4) {
      EXPECT_EQ(all.view(at::kInt).sum().item<std::int64_t>(), kernel.format == kInt16 ? 1272228244332 : 1267922631621);
    }
    const cpu::SimulatedTeam team(5);
    for (const std::int64_t rows : {1, 3, 5, 29}) {
      EXPECT_TRUE(tiled_product(kernel, {a.slice(0, -rows), b}).equal(all.slice(0, -rows))) << rows;
    }
  });
}

TEST(PanelCache, ChangesNoBitAndPacksOnce) {
  const at::Tensor stack = random_tensor({2, 130, 4200}, 2, at::kBFloat16);
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    int packed = 0;
    const Weight plain = integer_weight(stack, kInt8);
    const Weight cached = with_cache(plain, {.release_source = [&](const at::Tensor& /*matrix*/) { ++packed; }});
    const at::Tensor x = random_tensor({70, 4200}, 1, dtype);
    const at::Tensor grad = random_tensor({70, 130}, 3, dtype);
    for (const int expert : {0, 1, 0}) {
      const cpu::SimulatedTeam team(1 + (4 * expert));
      const at::Tensor matrix = stack[expert];
      EXPECT_TRUE(
          multiply_by_transposed(x, cached.with(matrix), dtype).equal(multiply_by_transposed(x, plain.with(matrix), dtype)));
      EXPECT_TRUE(multiply_by(grad, cached.with(matrix), dtype).equal(multiply_by(grad, plain.with(matrix), dtype)));
    }
    const at::Tensor other = stack[0] * 2;
    EXPECT_TRUE(multiply_by(grad, cached.with(other), dtype).equal(multiply_by(grad, plain.with(other), dtype)));
    EXPECT_EQ(packed, cpu::checked_kernel(kInt8) != nullptr ? 4 : 2);
  }
}

TEST(PanelCache, MergesAnAdapterAndFollowsChanges) {
  const at::Tensor x = random_tensor({9, 333}, 1);
  const at::Tensor matrix = random_tensor({130, 333}, 2, at::kBFloat16);
  const auto adapter = std::make_shared<LowRank>(LowRank{random_tensor({3, 333}, 3), random_tensor({130, 3}, 4), 0.7});
  const Weight weight = with_cache(integer_weight(matrix), {.merged = adapter});
  for (const at::Tensor& changed : {matrix, adapter->up, adapter->down}) {
    changed.mul_(2);
    weight.panels->follow(matrix);
    const at::Tensor expected = exact_product(x, (matrix + (0.7 * exact_product(adapter->up, adapter->down))).t());
    EXPECT_LE(relative_error(multiply_by_transposed(x, weight, at::kFloat), expected), kInt16Tolerance);
  }
}

constexpr std::array kBlockTypes = {GgmlType::kQ4_0, GgmlType::kQ4_1, GgmlType::kQ5_0, GgmlType::kQ5_1,
                                    GgmlType::kQ8_0, GgmlType::kQ4_K, GgmlType::kQ5_K, GgmlType::kQ6_K};

// Random bytes, with the fp16 scales at the given size. Unlike quantize(), this writes every type.
Weight blocks_with_scale(GgmlType type, std::int64_t rows, std::int64_t columns, double scale) {
  const GgmlBlock block = ggml_block(type);
  const at::Tensor bytes = (random_tensor({rows, columns / block.elements, block.bytes}, 5) * 1000).to(at::kLong).to(at::kByte);
  const bool has_two = type == GgmlType::kQ4_1 || type == GgmlType::kQ5_1 || type == GgmlType::kQ4_K || type == GgmlType::kQ5_K;
  const at::Tensor scales = bytes.view(at::kHalf).narrow(2, type == GgmlType::kQ6_K ? -1 : 0, has_two ? 2 : 1);
  scales.copy_(random_tensor(scales.sizes(), 6) * scale);
  return {bytes.flatten(1), type};
}

// Bounding the norm from the scales costs a factor of up to three in the weight's precision.
void expect_blocks_match(const Weight& weight, const at::Tensor& x, const at::Tensor& grad) {
  const at::Tensor values = weight.unpacked(at::kFloat);
  on_each_kernel(kInt16, [&](const GemmKernel& kernel) {
    EXPECT_LE(relative_error(tiled_product(kernel, {x, weight, true}), exact_product(x, values.t())), 2 * kInt16Tolerance);
    EXPECT_LE(relative_error(tiled_product(kernel, {grad, weight}), exact_product(grad, values)), 2 * kInt16Tolerance);
  });
}

// 70 rows take the path through floats. The others end in a short panel and a short block, or have several parts.
TEST(Int16Gemm, PacksQuantizedBlocks) {
  for (const GgmlType type : kBlockTypes) {
    SCOPED_TRACE(ggml_block(type).name);
    const std::int64_t odd_columns = ggml_block(type).elements == 32 ? 416 : 768;
    for (const auto& [rows, columns] : {std::array<std::int64_t, 2>{70, 256}, {416, odd_columns}, {32, 2560}, {2304, 256}}) {
      expect_blocks_match(blocks_with_scale(type, rows, columns, 0.01), random_tensor({7, columns}, 1),
                          random_tensor({7, rows}, 2));
    }
  }
}

// Equal values reach the bound of the norm, and a single large row that of a scale.
TEST(Int16Gemm, QuantizedBlocksDoNotOverflow) {
  for (const GgmlType type : {GgmlType::kQ4_0, GgmlType::kQ8_0, GgmlType::kQ4_K, GgmlType::kQ5_K, GgmlType::kQ6_K}) {
    SCOPED_TRACE(ggml_block(type).name);
    const at::Tensor lonely = at::zeros({320, 256});
    lonely[5].narrow(0, 32, 32).copy_(random_tensor({32}, 1));
    for (const at::Tensor& values : {at::full({320, 256}, -3.0F), at::full({320, 256}, 3.0F), lonely}) {
      expect_blocks_match({quantize(values, type), type}, at::full({2, 256}, 1.0F), at::full({2, 320}, 1.0F));
    }
  }
}

// Random codes, and then the largest magnitude everywhere and in a single row.
TEST(Int16Gemm, PacksMxfp4) {
  const at::Tensor blocks = (random_tensor({416, 13, 17}, 5) * 1000).to(at::kLong).to(at::kByte);
  blocks.select(2, 0).remainder_(4).add_(118);
  const Weight weight(blocks.flatten(1), GgmlType::kMXFP4);
  expect_blocks_match(weight, random_tensor({7, 416}, 1), random_tensor({7, 416}, 2));
  blocks.fill_(0xFF).select(2, 0).fill_(127);
  expect_blocks_match(weight, at::full({2, 416}, 1.0F), at::full({2, 416}, 1.0F));
  blocks.slice(0, 1).zero_();
  expect_blocks_match(weight, at::full({2, 416}, 1.0F), at::full({2, 416}, 1.0F));
}

TEST(Int16Gemm, ANonFiniteScaleStaysSo) {
  for (const GgmlType type : kBlockTypes) {
    const Weight weight = blocks_with_scale(type, 32, 256, std::numeric_limits<double>::quiet_NaN());
    on_each_kernel(kInt16, [&](const GemmKernel& kernel) {
      EXPECT_FALSE(tiled_product(kernel, {random_tensor({2, 256}, 1), weight, true}).isfinite().any().item<bool>());
      EXPECT_FALSE(tiled_product(kernel, {random_tensor({2, 32}, 1), weight}).isfinite().any().item<bool>());
    });
  }
}

// Parallel vectors reach the Cauchy-Schwarz bound. At the extreme sizes their squares leave fp32's range.
TEST(Int16Gemm, DoesNotOverflow) {
  for (const float size : {1e-25F, 1.0F, 1e25F}) {
    for (const std::int64_t k : {1, 2, 3, 320, 640}) {
      const at::Tensor a = at::full({2, k}, size), b = at::full({k, k}, -3.0F);
      on_each_kernel(kInt16, [&](const GemmKernel& kernel) {
        for (const bool transposed : {false, true}) {
          EXPECT_LE(relative_error(tiled_product(kernel, {a, b, transposed}), exact_product(a, b)), kInt16Tolerance)
              << size << " " << k;
        }
      });
    }
  }
}

// A unit vector rotates to values that all have the largest magnitude, with equal signs in each pair or opposite ones.
TEST(Int8Gemm, DoesNotOverflow) {
  for (const at::Tensor& b : {at::eye(128), at::eye(128).fill_(1), -at::eye(128)}) {
    for (const double size : {1e-25, -1.0, 1e25}) {
      const at::Tensor a = b * size;
      on_each_kernel(kInt8,
                     [&](const GemmKernel& kernel) { expect_near(kernel, tiled_product(kernel, {a, b}), exact_product(a, b)); });
    }
  }
}

// Without the rotation, this outlier would round the rest of its block to zero.
TEST(Int8Gemm, SpreadsAnOutlier) {
  const at::Tensor a = random_tensor({32, 256}, 1);
  const at::Tensor b = random_tensor({256, 64}, 2);
  a.select(1, 7).fill_(200 * a.std().item<double>());
  b[7].zero_();
  on_each_kernel(kInt8, [&](const GemmKernel& kernel) {
    EXPECT_LE(error_of_norm(tiled_product(kernel, {a, b}), exact_product(a, b)), 0.2);
  });
}

TEST(IntegerGemm, KeepsZerosAndNonFiniteRowsApart) {
  const at::Tensor a = random_tensor({4, 96}, 1);
  const at::Tensor b = random_tensor({96, 70}, 2);
  a[0].zero_();
  a[1][40] = std::numeric_limits<float>::infinity();
  a[2][40] = std::numeric_limits<float>::quiet_NaN();
  on_each_integer_kernel([&](const GemmKernel& kernel) {
    const at::Tensor c = tiled_product(kernel, {a, b});
    EXPECT_TRUE(c[0].equal(at::zeros({70})));
    EXPECT_FALSE(c.narrow(0, 1, 2).isfinite().any().item<bool>());
    EXPECT_TRUE(c[3].equal(tiled_product(kernel, {a.narrow(0, 3, 1), b})[0]));
  });
}

TEST(Int16Gemm, LoraGradientsMatchFloat64) {
  const at::Tensor matrix = random_tensor({130, 96}, 2);
  const Op op = [&](const std::vector<at::Tensor>& in) {
    const LowRank adapter{.down = in[1], .up = in[2], .scale = 0.5};
    return linear(in[0], integer_weight(matrix), in[3], &adapter);
  };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    const at::Tensor low_rank = reference::linear(reference::linear(in[0], in[1], {}), in[2], {});
    return reference::linear(in[0], matrix.to(in[0].scalar_type()), in[3]) + 0.5 * low_rank;
  };
  const at::Tensor x = random_tensor({50, 96}, 1).set_requires_grad(true);
  expect_matches(op, plain, {x.detach(), random_tensor({8, 96}, 3), random_tensor({130, 8}, 4), random_tensor({130}, 5)},
                 kInt16Tolerance);
  EXPECT_TRUE(linear(x, integer_weight(matrix)).equal(multiply_by_transposed(x.detach(), integer_weight(matrix), at::kFloat)));
}

TEST(Int16Gemm, TiedHeadGradientMatchesFloat64) {
  const at::Tensor matrix = random_tensor({2500, 64}, 2) * 0.1, labels = at::arange(40) * 61, hidden = random_tensor({40, 64}, 1);
  const Weight head = tied_embedding(labels, integer_weight(matrix), at::kFloat).head;
  const Op op = [&](const std::vector<at::Tensor>& in) { return linear_cross_entropy(in[0], head, labels); };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    return reference::linear_cross_entropy(in[0], matrix.to(in[0].scalar_type()), labels, -100);
  };
  expect_matches(op, plain, {hidden}, kInt16Tolerance);
  EXPECT_FALSE(token_logprobs(hidden, head, labels).equal(token_logprobs(hidden, matrix, labels))) << "the head ran in fp32";
}

}  // namespace
}  // namespace rhea::ops
