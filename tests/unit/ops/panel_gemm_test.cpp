#include "rhea/ops/cpu/panel_gemm.h"

#include "rhea/ops/cpu/pack_panel.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/full.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

#include <cmath>

namespace rhea::ops::cpu {
namespace {

// A matrix inside a wider one of NaN, so that reading beyond a row shows.
at::Tensor inside_nans(std::int64_t rows, std::int64_t columns, at::ScalarType dtype) {
  return at::full({rows, columns + 3}, NAN, dtype).narrow(1, 1, columns).normal_();
}

class PanelGemm : public testing::TestWithParam<at::ScalarType> {
 protected:
  void SetUp() override {
    if (!has_panel_gemm(GetParam())) {
      GTEST_SKIP() << "this CPU uses other kernels";
    }
    at::manual_seed(0);
  }

  static void expect_fp64_product(std::int64_t m, std::int64_t k, std::int64_t n, std::int64_t rank) {
    SCOPED_TRACE(testing::Message() << m << " x " << k << " x " << n << ", rank " << rank);
    const at::Tensor a = inside_nans(m, k, GetParam());
    const LowRankTerm term{inside_nans(m, rank, GetParam()), inside_nans(rank, n, GetParam())};
    for (const at::Tensor& b : {inside_nans(k, n, GetParam()), inside_nans(n, k, GetParam()).t()}) {
      const at::Tensor exact =
          at::mm(a.to(at::kDouble), b.to(at::kDouble)) + at::mm(term.left.to(at::kDouble), term.right.to(at::kDouble));
      const at::Tensor frame = at::zeros({m + 1, n + 1});
      const at::Tensor sums = frame.narrow(0, 0, m).narrow(1, 0, n).fill_(NAN);
      const at::Tensor rounded = at::full({m, n}, NAN, at::kBFloat16);
      panel_gemm(a, b, /*accumulate=*/false, sums, &term);
      panel_gemm(a, b, /*accumulate=*/false, rounded, &term);
      EXPECT_LT((sums - exact).abs().max().item<double>(), 1e-3);
      EXPECT_TRUE(rounded.equal(sums.to(at::kBFloat16)));
      panel_gemm(a, b, /*accumulate=*/true, sums, &term);
      EXPECT_LT((sums - 2 * exact).abs().max().item<double>(), 3e-3);
      EXPECT_EQ((frame[m].count_nonzero() + frame.select(1, n).count_nonzero()).item<std::int64_t>(), 0);
    }
  }
};

TEST_P(PanelGemm, MatchesFp64WithALowRankTerm) {
  for (const std::int64_t n : {1, 16, 17, 47, 64, 131}) {
    expect_fp64_product(13, 67, n, 3);
  }
  expect_fp64_product(1, 1, 1, 1);
  expect_fp64_product(20, 4099, 70, 16);  // several parts of k
  expect_fp64_product(3085, 64, 130, 8);  // several blocks of rows
}

TEST_P(PanelGemm, DependsOnNeitherThreadsNorOtherRows) {
  const at::Tensor a = inside_nans(1601, 2200, GetParam());
  const at::Tensor b = inside_nans(70, 2200, GetParam()).t();
  const auto product = [&](const at::Tensor& rows, int threads) {
    const int before = at::get_num_threads();
    const at::Tensor result = at::full({rows.size(0), b.size(1)}, NAN);
    at::set_num_threads(threads);
    panel_gemm(rows, b, /*accumulate=*/false, result, nullptr);
    at::set_num_threads(before);
    return result;
  };
  const at::Tensor expected = product(a, 1);
  EXPECT_TRUE(product(a, 2).equal(expected));
  EXPECT_TRUE(product(a, 13).equal(expected));
  EXPECT_TRUE(product(a.narrow(0, 7, 1), 2).equal(expected.narrow(0, 7, 1)));
}

INSTANTIATE_TEST_SUITE_P(Types, PanelGemm, testing::Values(at::kFloat, at::kBFloat16));

TEST(ContiguousRows, CopiesTransposedMatrices) {
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16, at::kDouble}) {
    for (const std::int64_t rows : {1, 16, 35}) {
      for (const std::int64_t columns : {1, 2, 33, 70}) {
        const at::Tensor x = inside_nans(columns, rows, dtype).t();  // NOLINT(*-suspicious-call-argument)
        const at::Tensor copy = contiguous_rows(x);
        EXPECT_TRUE(copy.is_contiguous() && copy.equal(x)) << dtype << " " << x.sizes();
      }
    }
  }
}

}  // namespace
}  // namespace rhea::ops::cpu
