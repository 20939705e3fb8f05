#include "rhea/ops/cpu/int16_gemm.h"

#include "compare.h"
#include "rhea/ops/cpu/matmul/packed_weight.h"
#include "rhea/ops/cross_entropy.h"
#include "rhea/ops/embedding.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/reference.h"
#include "rhea/ops/weight_gemm.h"
#include "simulated_team.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/full.h>
#include <ATen/ops/zeros.h>
#include <c10/util/ScopeExit.h>
#include <gtest/gtest.h>

#include <array>
#include <limits>

namespace rhea::ops {
namespace {

// A block of 320 values with norm 46300 has an RMS of 2588 steps, and rounding errs by 0.29 steps: 1.1e-4 per operand, 1.6e-4
// for two. The tolerance leaves room for the maximum over a matrix.
constexpr double kInt16Tolerance = 4e-4;

void on_each_int16_kernel(const std::function<void()>& check) {
  on_each_instruction_set([&] {
    if (cpu::has_int16_gemm()) {
      check();
    }
  });
}

at::Tensor exact_product(const at::Tensor& a, const at::Tensor& b) {
  return a.to(at::kDouble).mm(b.to(at::kDouble));
}

Weight int16_weight(const at::Tensor& matrix) {
  return {matrix, {}, {}, /*int16=*/true};
}

at::Tensor int16_gemm(const at::Tensor& a, const at::Tensor& b, bool transposed, const LowRankTerm* term = nullptr) {
  return (transposed ? multiply_by_transposed : multiply_by)(a, int16_weight(b), at::kFloat, term);
}

TEST(PackedWeight, MatchesFloat64AndComputesEachRowAlone) {
  for (const auto& sizes : {std::array<std::int64_t, 3>{9, 5, 3}, {170, 333, 130}, {13, 4200, 70}}) {
    const auto [m, k, n] = sizes;
    const at::Tensor x = random_tensor({m, k}, 1);
    const at::Tensor weight = random_tensor({n, k}, 2, at::kBFloat16);
    const LowRank adapter{.down = random_tensor({3, k}, 3), .up = random_tensor({n, 3}, 4), .scale = 0.7};
    const at::Tensor expected = exact_product(x, (weight + (0.7 * exact_product(adapter.up, adapter.down))).t());
    on_each_int16_kernel([&] {
      const at::Tensor all = cpu::PackedWeight(cpu::int16_tiles(), weight, &adapter).multiply(x);
      EXPECT_LE(relative_error(all, expected), kInt16Tolerance);
      EXPECT_TRUE(
          cpu::PackedWeight(cpu::int16_tiles(), weight, nullptr).multiply(x).equal(int16_gemm(x, weight, /*transposed=*/true)));
      const cpu::SimulatedTeam team(5);
      const cpu::PackedWeight packed(cpu::int16_tiles(), weight, &adapter);
      for (std::int64_t rows = 1; rows <= 9; ++rows) {
        EXPECT_TRUE(packed.multiply(x.slice(0, -rows)).equal(all.slice(0, -rows))) << rows;
      }
    });
  }
}

// Partial tiles, chunks and blocks, and more than one range of the inner dimension.
TEST(Int16Gemm, MatchesFloat64InBothDirections) {
  for (const auto& [m, k, n] : {std::array<std::int64_t, 3>{1, 5, 3}, {25, 333, 130}, {13, 4200, 70}}) {
    const at::Tensor a = random_tensor({k, m}, 1).t(), b = random_tensor({k, n}, 2).to(at::kBFloat16);
    const LowRankTerm term{random_tensor({m, 3}, 3), random_tensor({n, 3}, 4).t()};
    const at::Tensor expected = exact_product(a, b) + exact_product(term.left, term.right);
    on_each_int16_kernel([&] {
      EXPECT_LE(relative_error(int16_gemm(a, b, /*transposed=*/false, &term), expected), kInt16Tolerance);
      EXPECT_LE(relative_error(int16_gemm(a, b.t().contiguous(), /*transposed=*/true, &term), expected), kInt16Tolerance);
    });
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
  return {bytes.flatten(1), type, {}, /*int16=*/true};
}

// Bounding the norm from the scales costs a factor of up to three in the weight's precision.
void expect_blocks_match(const Weight& weight, const at::Tensor& x, const at::Tensor& grad) {
  const at::Tensor values = weight.unpacked(at::kFloat);
  on_each_int16_kernel([&] {
    EXPECT_LE(relative_error(multiply_by_transposed(x, weight, at::kFloat), exact_product(x, values.t())), 2 * kInt16Tolerance);
    EXPECT_LE(relative_error(multiply_by(grad, weight, at::kFloat), exact_product(grad, values)), 2 * kInt16Tolerance);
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
      expect_blocks_match({quantize(values, type), type, {}, /*int16=*/true}, at::full({2, 256}, 1.0F), at::full({2, 320}, 1.0F));
    }
  }
}

// Random codes, and then the largest magnitude everywhere and in a single row.
TEST(Int16Gemm, PacksMxfp4) {
  const at::Tensor blocks = (random_tensor({416, 13, 17}, 5) * 1000).to(at::kLong).to(at::kByte);
  blocks.select(2, 0).remainder_(4).add_(118);
  const Weight weight(blocks.flatten(1), GgmlType::kMXFP4, {}, /*int16=*/true);
  expect_blocks_match(weight, random_tensor({7, 416}, 1), random_tensor({7, 416}, 2));
  blocks.fill_(0xFF).select(2, 0).fill_(127);
  expect_blocks_match(weight, at::full({2, 416}, 1.0F), at::full({2, 416}, 1.0F));
  blocks.slice(0, 1).zero_();
  expect_blocks_match(weight, at::full({2, 416}, 1.0F), at::full({2, 416}, 1.0F));
}

TEST(Int16Gemm, ANonFiniteScaleStaysSo) {
  for (const GgmlType type : kBlockTypes) {
    const Weight weight = blocks_with_scale(type, 32, 256, std::numeric_limits<double>::quiet_NaN());
    on_each_int16_kernel([&] {
      EXPECT_FALSE(multiply_by_transposed(random_tensor({2, 256}, 1), weight, at::kFloat).isfinite().any().item<bool>());
      EXPECT_FALSE(multiply_by(random_tensor({2, 32}, 1), weight, at::kFloat).isfinite().any().item<bool>());
    });
  }
}

// Parallel vectors reach the Cauchy-Schwarz bound. At the extreme sizes their squares leave fp32's range.
TEST(Int16Gemm, DoesNotOverflow) {
  for (const float size : {1e-25F, 1.0F, 1e25F}) {
    for (const std::int64_t k : {1, 2, 3, 320, 640}) {
      const at::Tensor a = at::full({2, k}, size), b = at::full({k, k}, -3.0F);
      on_each_int16_kernel([&] {
        for (const bool transposed : {false, true}) {
          EXPECT_LE(relative_error(int16_gemm(a, b, transposed), exact_product(a, b)), kInt16Tolerance) << size << " " << k;
        }
      });
    }
  }
}

TEST(Int16Gemm, KeepsZerosAndNonFiniteRowsApart) {
  const at::Tensor a = random_tensor({4, 96}, 1), b = random_tensor({70, 96}, 2);
  a[0].zero_();
  a[1][40] = std::numeric_limits<float>::infinity();
  a[2][40] = std::numeric_limits<float>::quiet_NaN();
  on_each_int16_kernel([&] {
    const at::Tensor c = int16_gemm(a, b, /*transposed=*/true);
    EXPECT_TRUE(c[0].equal(at::zeros({70})));
    EXPECT_FALSE(c.narrow(0, 1, 2).isfinite().any().item<bool>());
    EXPECT_TRUE(c[3].equal(int16_gemm(a.narrow(0, 3, 1), b, /*transposed=*/true)[0]));
  });
}

TEST(Int16Gemm, DoesNotDependOnTheNumberOfThreads) {
  const auto restore = c10::make_scope_exit([threads = at::get_num_threads()] { at::set_num_threads(threads); });
  const at::Tensor a = random_tensor({300, 200}, 1), b = random_tensor({200, 200}, 2);
  at::set_num_threads(1);
  const at::Tensor alone = int16_gemm(a, b, /*transposed=*/false);
  at::set_num_threads(3);
  EXPECT_TRUE(int16_gemm(a, b, /*transposed=*/false).equal(alone));
}

TEST(Int16Gemm, LoraGradientsMatchFloat64) {
  const at::Tensor matrix = random_tensor({130, 96}, 2);
  const Op op = [&](const std::vector<at::Tensor>& in) {
    const LowRank adapter{.down = in[1], .up = in[2], .scale = 0.5};
    return linear(in[0], int16_weight(matrix), in[3], &adapter);
  };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    const at::Tensor low_rank = reference::linear(reference::linear(in[0], in[1], {}), in[2], {});
    return reference::linear(in[0], matrix.to(in[0].scalar_type()), in[3]) + 0.5 * low_rank;
  };
  const at::Tensor x = random_tensor({50, 96}, 1).set_requires_grad(true);
  expect_matches(op, plain, {x.detach(), random_tensor({8, 96}, 3), random_tensor({130, 8}, 4), random_tensor({130}, 5)},
                 kInt16Tolerance);
  EXPECT_TRUE(linear(x, int16_weight(matrix)).equal(int16_gemm(x.detach(), matrix, /*transposed=*/true)));
}

TEST(Int16Gemm, TiedHeadGradientMatchesFloat64) {
  const at::Tensor matrix = random_tensor({2500, 64}, 2) * 0.1, labels = at::arange(40) * 61, hidden = random_tensor({40, 64}, 1);
  const Weight head = tied_embedding(labels, int16_weight(matrix), at::kFloat).head;
  const Op op = [&](const std::vector<at::Tensor>& in) { return linear_cross_entropy(in[0], head, labels); };
  const Op plain = [&](const std::vector<at::Tensor>& in) {
    return reference::linear_cross_entropy(in[0], matrix.to(in[0].scalar_type()), labels, -100);
  };
  expect_matches(op, plain, {hidden}, kInt16Tolerance);
  EXPECT_FALSE(token_logprobs(hidden, head, labels).equal(token_logprobs(hidden, matrix, labels))) << "the head ran in fp32";
}

}  // namespace
}  // namespace rhea::ops
