#include "rhea/ops/cpu/int8/int8_gemm.h"

#include "compare.h"
#include "rhea/ops/cpu/matmul/packed_weight.h"
#include "rhea/ops/weight_gemm.h"
#include "simulated_team.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/eye.h>
#include <gtest/gtest.h>

#include <array>
#include <limits>

namespace rhea::ops {
namespace {

// Each operand has an RMS of about 27 steps, and rounding errs by 0.29 steps: 1.5% for both.
constexpr double kInt8Tolerance = 0.018;

void on_each_int8_kernel(const std::function<void()>& check) {
  if (!cpu::has_int8_gemm()) {
    GTEST_SKIP() << "this CPU has no int8 kernels";
  }
  on_each_instruction_set([&] {
    if (cpu::has_int8_gemm()) {
      check();
    }
  });
}

at::Tensor int8_gemm(const at::Tensor& a, const at::Tensor& b, bool transposed, const LowRankTerm& term = {}) {
  const Weight weight(transposed ? b.t().contiguous() : b, {}, {}, /*int16=*/true);
  MatmulGroup group;
  at::Tensor result = group.multiply({.a = a, .b = weight, .transposed = transposed, .term = term, .is_int8 = true}, at::kFloat);
  group.run();
  return result;
}

double error_of_product(const at::Tensor& product, const at::Tensor& a, const at::Tensor& b) {
  const at::Tensor exact = a.to(at::kDouble).mm(b.to(at::kDouble));
  return ((product - exact).norm() / exact.norm()).item<double>();
}

TEST(Int8Gemm, MatchesFloat64InBothDirections) {
  for (const auto& [m, k, n] : {std::array<std::int64_t, 3>{21, 5, 33}, {25, 333, 130}, {13, 4200, 70}}) {
    const at::Tensor a = random_tensor({k, m}, 1).t();
    const at::Tensor b = random_tensor({k, n}, 2, at::kBFloat16);
    const LowRankTerm term{random_tensor({m, 3}, 3), random_tensor({n, 3}, 4).t()};
    on_each_int8_kernel([&] {
      const at::Tensor sum = int8_gemm(a, b, /*transposed=*/false, term);
      const double error = error_of_product(sum - term.left.mm(term.right), a, b);
      EXPECT_LE(error, kInt8Tolerance);
      EXPECT_GE(error, 1e-3) << "it ran in int16";
      EXPECT_TRUE(int8_gemm(a.contiguous(), b, /*transposed=*/true, term).equal(sum));
    });
  }
}

// A unit vector rotates to values that all have the largest magnitude, and a constant one to a single value.
TEST(Int8Gemm, DoesNotOverflow) {
  for (const at::Tensor& b : {at::eye(128), at::eye(128).fill_(1), -at::eye(128)}) {
    for (const double size : {1e-25, -1.0, 1e25}) {
      const at::Tensor a = b * size;
      on_each_int8_kernel([&] { EXPECT_LE(error_of_product(int8_gemm(a, b, /*transposed=*/true), a, b), kInt8Tolerance); });
    }
  }
}

// Without the rotation, this outlier would round the rest of its block to zero.
TEST(Int8Gemm, SpreadsAnOutlier) {
  const at::Tensor a = random_tensor({32, 256}, 1);
  const at::Tensor b = random_tensor({256, 64}, 2);
  a.select(1, 7).fill_(200 * a.std().item<double>());
  b[7].zero_();
  on_each_int8_kernel([&] { EXPECT_LE(error_of_product(int8_gemm(a, b, /*transposed=*/true), a, b), 0.25); });
}

TEST(Int8Gemm, KeepsZerosAndNonFiniteRowsApart) {
  const at::Tensor a = random_tensor({4, 96}, 1);
  const at::Tensor b = random_tensor({96, 70}, 2);
  a[0].zero_();
  a[1][40] = std::numeric_limits<float>::infinity();
  a[2][40] = std::numeric_limits<float>::quiet_NaN();
  on_each_int8_kernel([&] {
    const at::Tensor c = int8_gemm(a, b, /*transposed=*/true);
    EXPECT_FALSE(c[0].any().item<bool>());
    EXPECT_FALSE(c.narrow(0, 1, 2).isfinite().any().item<bool>());
    EXPECT_TRUE(c[3].equal(int8_gemm(a.narrow(0, 3, 1), b, /*transposed=*/true)[0]));
  });
}

TEST(Int8Gemm, DoesNotDependOnThreadsOrInstructionsOrPacking) {
  const at::Tensor a = random_tensor({170, 2300}, 1);
  const at::Tensor b = random_tensor({2300, 200}, 2);
  at::Tensor first;
  on_each_int8_kernel([&] {
    if (!first.defined()) {
      first = int8_gemm(a, b, /*transposed=*/false);
    }
    const cpu::SimulatedTeam team(5);
    EXPECT_TRUE(int8_gemm(a, b, /*transposed=*/false).equal(first));
    EXPECT_TRUE(cpu::PackedWeight(cpu::int8_tiles(), b.t().contiguous(), nullptr).multiply(a).equal(first));
  });
}

}  // namespace
}  // namespace rhea::ops
