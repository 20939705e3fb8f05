// The packed matmul with each floating-point kernel.
#include "gemm_kernels.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/weight_gemm.h"
#include "simulated_team.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/full.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <gtest/gtest.h>

#include <array>
#include <cmath>

namespace rhea::ops::cpu {
namespace {

// A matrix inside a wider one of NaN, so that reading beyond a row shows.
at::Tensor inside_nans(std::int64_t rows, std::int64_t columns, at::ScalarType dtype) {
  return at::full({rows, columns + 3}, NAN, dtype).narrow(1, 1, columns).normal_();
}

struct TiledCase {
  const GemmKernel* kernel;
  at::ScalarType dtype;
};

// The fp32 kernels also multiply bf16, which they widen.
void on_each_float_kernel(const std::function<void(const TiledCase&)>& check) {
  on_each_kernel(MatmulFormat::kFloat32, [&](const GemmKernel& kernel) {
    check({&kernel, at::kFloat});
    check({&kernel, at::kBFloat16});
  });
  on_each_kernel(MatmulFormat::kBFloat16, [&](const GemmKernel& kernel) { check({&kernel, at::kBFloat16}); });
}

void expect_tiled_fp64_product(const TiledCase& tiled, std::int64_t m, std::int64_t k, std::int64_t n, std::int64_t rank) {
  SCOPED_TRACE(testing::Message() << tiled.dtype << " " << m << " x " << k << " x " << n << ", rank " << rank);
  const LowRankTerm term{inside_nans(m, rank, tiled.dtype).contiguous(), inside_nans(rank, n, tiled.dtype)};
  const std::array<Matmul, 2> layouts = {Matmul{inside_nans(m, k, tiled.dtype), inside_nans(n, k, tiled.dtype).t(), false, term},
                                         Matmul{inside_nans(k, m, tiled.dtype).t(), inside_nans(k, n, tiled.dtype), false, term}};
  for (const Matmul& matmul : layouts) {
    const at::Tensor exact = at::mm(matmul.a.to(at::kDouble), matmul.b.tensor.to(at::kDouble)) +
                             at::mm(term.left.to(at::kDouble), term.right.to(at::kDouble));
    const at::Tensor frame = at::zeros({m + 1, n + 1});
    const at::Tensor sums = frame.narrow(0, 0, m).narrow(1, 0, n).fill_(NAN);
    const at::Tensor rounded = at::full({m, n}, NAN, at::kBFloat16);
    run_tiled_gemm(*tiled.kernel, matmul, sums);
    run_tiled_gemm(*tiled.kernel, matmul, rounded);
    EXPECT_LT((sums - exact).abs().max().item<double>(), 1e-3);
    EXPECT_TRUE(rounded.equal(sums.to(at::kBFloat16)));
    run_tiled_gemm(*tiled.kernel, matmul, sums, /*accumulate=*/true);
    EXPECT_LT((sums - 2 * exact).abs().max().item<double>(), 3e-3);
    EXPECT_EQ((frame[m].count_nonzero() + frame.select(1, n).count_nonzero()).item<std::int64_t>(), 0);
  }
}

TEST(TiledGemm, MatchesFp64WithALowRankTerm) {
  at::manual_seed(0);
  const SimulatedTeam team(2);
  on_each_float_kernel([](const TiledCase& tiled) {
    for (const std::int64_t n : {1, 4, 8, 16, 17, 47, 64, 131}) {
      expect_tiled_fp64_product(tiled, 13, 67, n, 3);
      expect_tiled_fp64_product(tiled, n, 66, 16, 0);
    }
    expect_tiled_fp64_product(tiled, 1, 1, 1, 1);
    expect_tiled_fp64_product(tiled, 20, 4099, 70, 16);  // several parts of k
    expect_tiled_fp64_product(tiled, 2200, 64, 130, 8);  // several passes of rows
  });
}

// Every bit pattern occurs, and the blocks have whole tiles and both kinds of edges.
TEST(TiledGemm, WidensBFloat16WhileItPacks) {
  const at::Tensor stored = at::arange(-32768, 32768, at::kInt).to(at::kShort).view(at::kBFloat16).view({256, 256});
  for (const at::Tensor& matrix : {stored, stored.t()}) {
    for (const MatrixBlock& block : {MatrixBlock{0, 256, 0, 256}, MatrixBlock{3, 77, 5, 39}, MatrixBlock{255, 1, 255, 1}}) {
      const at::Tensor frame = at::zeros({block.rows + 1, block.columns + 1});
      copy_block(view_of(matrix), block, frame.mutable_data_ptr<float>(), frame.stride(0));
      const at::Tensor expected = at::zeros_like(frame);
      expected.narrow(0, 0, block.rows)
          .narrow(1, 0, block.columns)
          .copy_(matrix.narrow(0, block.row, block.rows).narrow(1, block.column, block.columns));
      EXPECT_TRUE(frame.view(at::kInt).equal(expected.view(at::kInt)));
    }
  }
}

TEST(TiledGemm, RoundsTiesToEvenAndKeepsNans) {
  const at::Tensor bits = at::tensor({0x3F808000, 0x3F818000, 0x3F808001, 0x7F7FFFFF, 0x7F800000, 0x7FFFFFFF}, at::kInt);
  const at::Tensor values = at::cat({bits.view(at::kFloat), -bits.view(at::kFloat)}).unsqueeze(0);
  on_each_kernel(MatmulFormat::kFloat32, [&](const GemmKernel& kernel) {
    const at::Tensor rounded = at::zeros_like(values, at::kBFloat16);
    run_tiled_gemm(kernel, {at::ones({1, 1}), values}, rounded);
    EXPECT_TRUE(rounded.allclose(values.to(at::kBFloat16), 0, 0, /*equal_nan=*/true)) << rounded;
  });
}

TEST(TiledGemm, DequantizesWhileItPacks) {
  const Weight weight(quantize(random_tensor({300, 288}, 1), GgmlType::kQ8_0), GgmlType::kQ8_0);
  on_each_float_kernel([&](const TiledCase& tiled) {
    for (const bool transposed : {false, true}) {
      const at::Tensor a = random_tensor({9, transposed ? 288 : 300}, 2, tiled.dtype);
      const at::Tensor expected = tiled_product(*tiled.kernel, {a, weight.unpacked(tiled.dtype), transposed});
      EXPECT_TRUE(tiled_product(*tiled.kernel, {a, weight, transposed}).equal(expected));
    }
  });
}

// The packed rows exceed the budget of a few threads, but not that of 64.
TEST(TiledGemm, DependsOnNeitherThreadsNorOtherRows) {
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    const at::Tensor a = random_tensor({4200, 601}, 1, dtype).t();
    const at::Tensor b = random_tensor({70, 4200}, 2, dtype).t();
    const auto product = [&](const at::Tensor& rows, int threads) {
      const SimulatedTeam team(threads);
      return multiply(rows, b, dtype);
    };
    const at::Tensor expected = product(a, 1);
    EXPECT_TRUE(product(a, 2).equal(expected));
    EXPECT_TRUE(product(a, 64).equal(expected));
    EXPECT_TRUE(product(a.narrow(0, 7, 1), 2).equal(expected.narrow(0, 7, 1)));
  }
}

// A microbatch through layers of SmolLM2-135M and 1.7B, and through an adapter.
TEST(TiledGemm, HasSeveralTasksPerThread) {
  constexpr std::int64_t kTokens = 700;
  using Shape = std::array<std::int64_t, 4>;
  for (const MatmulFormat format : {MatmulFormat::kFloat32, MatmulFormat::kInt16}) {
    GemmKernel idle = *checked_kernel(format);
    idle.add_rows = [](const PanelProduct& /*product*/, RowSums& /*sums*/) {};
    for (const auto& [in, out, threads, least] : {Shape{576, 576, 16, 64}, Shape{1536, 576, 16, 64}, Shape{576, 1536, 64, 256},
                                                  Shape{8192, 2048, 64, 256}, Shape{2048, 8192, 2, 16}, Shape{576, 16, 2, 8}}) {
      SCOPED_TRACE(testing::Message() << idle.name << " " << in << " x " << out);
      const SimulatedTeam team(static_cast<int>(threads));
      tiled_product(idle, {at::zeros({kTokens, in}), at::zeros({out, in}, at::kBFloat16), true});
      EXPECT_GE(team.tasks_in_last_phase(), least);
    }
  }
}

TEST(MatmulGroup, ScalesTransposedMatrices) {
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16, at::kDouble}) {
    for (const std::int64_t rows : {1, 16, 135}) {
      for (const std::int64_t columns : {1, 2, 33, 70}) {
        const at::Tensor x = inside_nans(columns, rows, dtype).t();  // NOLINT(*-suspicious-call-argument)
        MatmulGroup group;
        const at::Tensor copy = group.scaled(x, 3, dtype);
        group.run();
        EXPECT_TRUE(copy.is_contiguous() && copy.equal(x * 3)) << dtype << " " << x.sizes();
      }
    }
  }
}

}  // namespace
}  // namespace rhea::ops::cpu
