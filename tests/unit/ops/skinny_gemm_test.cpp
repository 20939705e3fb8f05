#include "rhea/ops/cpu/lora/skinny_gemm.h"

#include <ATen/Parallel.h>
#include <ATen/TensorOperators.h>
#include <ATen/ops/full.h>
#include <ATen/ops/mm.h>
#include <ATen/ops/randn.h>
#include <ATen/ops/zeros.h>
#include <gtest/gtest.h>

#include <cmath>

namespace rhea::ops::cpu {
namespace {

// A matrix inside a wider one of NaN, stored by rows or by columns.
at::Tensor embedded(std::int64_t rows, std::int64_t columns, bool by_columns, at::ScalarType dtype) {
  if (by_columns) {
    return embedded(columns, rows, /*by_columns=*/false, dtype).t();  // NOLINT(*-suspicious-call-argument)
  }
  return at::full({rows, columns + 5}, NAN, dtype).narrow(1, 2, columns).normal_();
}

at::Tensor product(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype) {
  const at::Tensor result = at::full({a.size(0), b.size(1)}, NAN, dtype);
  MatmulRegion region;
  add_skinny_gemm(region, view_of(a), view_of(b), view_of(result));
  region.run();
  return result;
}

void expect_fp64_product(const at::Tensor& a, const at::Tensor& b) {
  const at::Tensor expected = at::mm(a.to(at::kDouble), b.to(at::kDouble));
  const at::Tensor sums = product(a, b, at::kFloat);
  EXPECT_LT((sums - expected).abs().max().item<double>(), 2e-4) << a.sizes() << a.strides() << b.sizes() << b.strides();
  EXPECT_TRUE(product(a, b, at::kBFloat16).equal(sums.to(at::kBFloat16)));
}

TEST(SkinnyGemm, MatchesFp64InEveryLayout) {
  at::manual_seed(0);
  for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
    for (const std::int64_t rank : {1, 8, 16, 19, 32}) {
      for (const int layout : {0, 1, 2, 3}) {
        const at::Tensor large = embedded(149, 403, layout % 2 == 1, dtype);
        expect_fp64_product(large, embedded(403, rank, layout >= 2, dtype));
        expect_fp64_product(embedded(rank, 149, layout >= 2, dtype), large);
      }
    }
  }
}

TEST(SkinnyGemm, DoesNotDependOnTheThreads) {
  const at::Tensor x = at::randn({700, 576});
  const at::Tensor down = at::randn({16, 576});
  const int threads = at::get_num_threads();
  at::set_num_threads(1);
  const at::Tensor u = product(x, down.t(), at::kFloat);
  const at::Tensor gradient = product(u.t(), x, at::kFloat);
  at::set_num_threads(3);
  EXPECT_TRUE(product(x, down.t(), at::kFloat).equal(u));
  EXPECT_TRUE(product(u.t(), x, at::kFloat).equal(gradient));
  at::set_num_threads(threads);
}

TEST(SkinnyGemm, TakesTheMatmulsOfAnAdapterAlone) {
  const at::Tensor x = at::zeros({256, 576});
  EXPECT_TRUE(is_skinny(x, at::zeros({16, 576}).t()));
  EXPECT_TRUE(is_skinny(at::zeros({256, 16}).t(), x));
  EXPECT_FALSE(is_skinny(x, at::zeros({576, 192})));
  EXPECT_FALSE(is_skinny(x.to(at::kDouble), at::zeros({576, 16}, at::kDouble)));
  EXPECT_FALSE(is_skinny(x.slice(1, 0, 576, 2), at::zeros({288, 16})));
}

}  // namespace
}  // namespace rhea::ops::cpu
