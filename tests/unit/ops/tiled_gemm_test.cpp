// The tiled matmul with each floating-point microkernel. An emulated bf16 microkernel tests its packing on any CPU.
#include "rhea/ops/cpu/matmul/tiled_gemm.h"

#include "compare.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/int16_gemm.h"
#include "rhea/ops/cpu/matmul/float_tiles.h"
#include "rhea/ops/quantize.h"
#include "rhea/ops/weight_gemm.h"
#include "simulated_team.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/full.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/tensor.h>
#include <ATen/ops/zeros.h>
#include <ATen/ops/zeros_like.h>
#include <gtest/gtest.h>

#include <array>
#include <cmath>
#include <string>

namespace rhea::ops::cpu {
namespace {

// A matrix inside a wider one of NaN, so that reading beyond a row shows.
at::Tensor inside_nans(std::int64_t rows, std::int64_t columns, at::ScalarType dtype) {
  return at::full({rows, columns + 3}, NAN, dtype).narrow(1, 1, columns).normal_();
}

// Returns a panel of interleaved bf16 pairs times its left operand.
at::Tensor product_of_pairs(const PanelProduct<at::BFloat16>& product, std::int64_t rows, std::int64_t width) {
  const std::int64_t pairs = (product.depth + 1) / 2;
  const at::Tensor a = at::zeros({rows, 2 * pairs}, at::kBFloat16);
  const at::Tensor panel = at::zeros({pairs, width, 2}, at::kBFloat16);
  for (std::int64_t row = 0; row < rows; ++row) {
    std::copy_n(product.a + (row * product.stride), product.depth, a.data_ptr<at::BFloat16>() + (row * 2 * pairs));
  }
  std::copy_n(product.panel, panel.numel(), panel.data_ptr<at::BFloat16>());
  return multiply(a, panel.transpose(1, 2).reshape({2 * pairs, width}), at::kFloat);
}

void emulate_bfloat16_microkernel(const PanelTask<at::BFloat16>& task) {
  const at::Tensor sums =
      product_of_pairs(task.product, task.rows, task.width) + product_of_pairs(task.term, task.rows, task.width);
  const float* from = sums.const_data_ptr<float>();
  for (std::int64_t row = 0; row < task.rows; ++row) {
    for (std::int64_t column = 0; column < task.width; ++column, ++from) {
      const float sum = *from + (task.initial != nullptr ? task.initial[(row * task.initial_stride) + column] : 0);
      if (task.rounds_to_bfloat16) {
        static_cast<at::BFloat16*>(task.result)[(row * task.result_stride) + column] = sum;
      } else {
        static_cast<float*>(task.result)[(row * task.result_stride) + column] = sum;
      }
    }
  }
}

void run_tiled_gemm(const TileKernel& kernel, const Matmul& matmul, const at::Tensor& result, bool accumulate = false) {
  GemmOperands operands{view_of(matmul.a), matmul.transposed ? view_of(matmul.b).transposed() : view_of(matmul.b)};
  if (matmul.term.left.defined()) {
    operands.left = view_of(matmul.term.left);
    operands.right = view_of(matmul.term.right);
  }
  MatmulRegion region;
  add_tiled_gemm(region, kernel, {&operands, 1}, view_of(result), accumulate);
  region.run();
}

struct TiledCase {
  std::string name;
  const TileKernel* kernel;
  at::ScalarType dtype;
};

std::vector<TiledCase> tiled_cases() {
  static const FloatTiles<at::BFloat16> amx(emulate_bfloat16_microkernel, onednn_tiles(at::kBFloat16).shape(), 1024);
  std::vector<TiledCase> cases = {{"OneDnn", &onednn_tiles(at::kFloat), at::kFloat}, {"EmulatedAmx", &amx, at::kBFloat16}};
  if (float_tiles_for(at::kFloat) != nullptr) {
    cases.push_back({"Float", float_tiles_for(at::kFloat), at::kFloat});
    cases.push_back({"BFloat16", float_tiles_for(at::kBFloat16), at::kBFloat16});
  }
  return cases;
}

void expect_tiled_fp64_product(const TiledCase& tiled, std::int64_t m, std::int64_t k, std::int64_t n, std::int64_t rank) {
  SCOPED_TRACE(testing::Message() << tiled.name << " " << m << " x " << k << " x " << n << ", rank " << rank);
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
  for (const TiledCase& tiled : tiled_cases()) {
    for (const std::int64_t n : {1, 16, 17, 47, 64, 131}) {
      expect_tiled_fp64_product(tiled, 13, 67, n, 3);
    }
    expect_tiled_fp64_product(tiled, 1, 1, 1, 1);
    expect_tiled_fp64_product(tiled, 20, 4099, 70, 16);  // several parts of k
    expect_tiled_fp64_product(tiled, 2200, 64, 130, 8);  // several passes of rows
  }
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
  for (const TiledCase& tiled : tiled_cases()) {
    if (tiled.dtype == at::kFloat) {
      const at::Tensor rounded = at::zeros_like(values, at::kBFloat16);
      run_tiled_gemm(*tiled.kernel, {at::ones({1, 1}), values}, rounded);
      EXPECT_TRUE(rounded.allclose(values.to(at::kBFloat16), 0, 0, /*equal_nan=*/true)) << tiled.name << rounded;
    }
  }
}

TEST(TiledGemm, DequantizesWhileItPacks) {
  const Weight weight(quantize(random_tensor({300, 288}, 1), GgmlType::kQ8_0), GgmlType::kQ8_0);
  for (const TiledCase& tiled : tiled_cases()) {
    for (const bool transposed : {false, true}) {
      const Matmul matmul{random_tensor({9, transposed ? 288 : 300}, 2, tiled.dtype), weight, transposed};
      const at::Tensor result = at::full({9, matmul.columns()}, NAN);
      const at::Tensor expected = result.clone();
      run_tiled_gemm(*tiled.kernel, matmul, result);
      run_tiled_gemm(*tiled.kernel, {matmul.a, weight.unpacked(tiled.dtype), transposed}, expected);
      EXPECT_TRUE(result.equal(expected)) << tiled.name;
    }
  }
}

// The packed rows exceed the budget of a few threads, but not that of 64.
TEST(TiledGemm, DependsOnNeitherThreadsNorOtherRows) {
  if (float_tiles_for(at::kFloat) == nullptr) {
    GTEST_SKIP() << "this CPU uses ATen's matmul";
  }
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
    if (float_tiles_for(dtype) != &onednn_tiles(at::kFloat) && !has_amx()) {  // oneDNN does not promise it
      EXPECT_TRUE(product(a.narrow(0, 7, 1), 2).equal(expected.narrow(0, 7, 1)));
    }
  }
}

// Has the sizes of another kernel, and counts instead of computing.
class CountingKernel final : public TileKernel {
 public:
  struct Counts {
    std::int64_t packed_weights = 0, products = 0;
  };

  CountingKernel(const TileKernel& real, Counts& counts) : real_(&real), counts_(&counts) {}

  [[nodiscard]] TileShape shape() const override { return real_->shape(); }
  [[nodiscard]] std::int64_t part_depth(std::int64_t inner) const override { return real_->part_depth(inner); }
  [[nodiscard]] std::int64_t row_bytes(const GemmPart& part) const override { return real_->row_bytes(part); }
  [[nodiscard]] std::int64_t panel_bytes(const GemmPart& part) const override { return real_->panel_bytes(part); }
  void pack_rows(const GemmPart& /*part*/, std::int64_t /*row*/, std::int64_t /*rows*/, std::byte* /*out*/) const override {}
  void pack_panel(const GemmPart& part, std::int64_t /*column*/, std::int64_t columns, std::byte* /*out*/) const override {
    counts_->packed_weights += part.depth * columns;
  }
  void multiply(const GemmPart& part, const TileStep& step) const override {
    counts_->products += part.depth * step.tile.rows * step.tile.columns;
  }

 private:
  const TileKernel* real_;
  Counts* counts_;
};

std::vector<TiledCase> cases_of_all_cpus() {
  std::vector<TiledCase> cases = {{"OneDnn", &onednn_tiles(at::kFloat), at::kFloat},
                                  {"Amx", &onednn_tiles(at::kBFloat16), at::kBFloat16}};
#if defined(__x86_64__)
  cases.push_back({"Avx512", &avx512_tiles(at::kFloat), at::kFloat});
  cases.push_back({"Avx512BFloat16", &avx512_tiles(at::kBFloat16), at::kBFloat16});
  cases.push_back({"Avx2", &avx2_tiles(), at::kFloat});
#endif
  if (has_int16_gemm()) {
    cases.push_back({"Int16", &int16_tiles(), at::kFloat});
  }
  return cases;
}

// A microbatch through layers of SmolLM2-135M and 1.7B, and through an adapter.
TEST(TiledGemm, PacksEachWeightOnceForSeveralTasksPerThread) {
  constexpr std::int64_t kTokens = 700;
  using Shape = std::array<std::int64_t, 4>;
  for (const TiledCase& tiled : cases_of_all_cpus()) {
    for (const auto& [in, out, threads, least] : {Shape{576, 576, 16, 64}, Shape{1536, 576, 16, 64}, Shape{576, 1536, 64, 256},
                                                  Shape{8192, 2048, 64, 256}, Shape{2048, 8192, 2, 16}, Shape{576, 16, 2, 8}}) {
      SCOPED_TRACE(testing::Message() << tiled.name << " " << in << " x " << out);
      const SimulatedTeam team(static_cast<int>(threads));
      CountingKernel::Counts counts;
      run_tiled_gemm(CountingKernel(*tiled.kernel, counts),
                     {at::empty({kTokens, in}, tiled.dtype), at::empty({out, in}, at::kBFloat16), true},
                     at::empty({kTokens, out}));
      EXPECT_EQ(counts.packed_weights, in * out);
      EXPECT_EQ(counts.products, kTokens * in * out);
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
