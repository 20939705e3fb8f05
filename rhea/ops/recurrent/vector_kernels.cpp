#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/recurrent/vector_kernels.cpp"  // NOLINT(cppcoreguidelines-macro-usage): Highway reads it
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/recurrent/vector_kernels.h"

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Lanes = hn::ScalableTag<float>;
using OneLane = hn::CappedTag<float, 1>;
constexpr std::int64_t kLanes = hn::MaxLanes(Lanes());
constexpr int kTileVectors = kLanes >= 16 ? 4 : 2;  // AVX-512 has 32 registers, the others 16

// A tile of kRows x kVectors accumulators stays in registers.
template <class D, int kRows, int kVectors>
HWY_INLINE void add_tile(std::int64_t depth, LeftOperand a, Rows b, Rows c) {
  const D d;
  constexpr std::int64_t kWidth = hn::MaxLanes(D());
  hn::Vec<D> sums[kRows][kVectors];  // NOLINT(*-avoid-c-arrays): std::array cannot inline the constructor of a NEON vector
#pragma GCC unroll 16
  for (int i = 0; i < kRows * kVectors; ++i) {
    sums[i / kVectors][i % kVectors] = hn::LoadU(d, c[i / kVectors] + i % kVectors * kWidth);
  }
  for (std::int64_t k = 0; k < depth; ++k) {
#pragma GCC unroll 16
    for (int i = 0; i < kRows * kVectors; ++i) {
      const auto left = hn::Set(d, a.data[i / kVectors * a.row_stride + k * a.column_stride]);
      auto& sum = sums[i / kVectors][i % kVectors];
      sum = hn::MulAdd(left, hn::LoadU(d, b[k] + i % kVectors * kWidth), sum);
    }
  }
#pragma GCC unroll 16
  for (int i = 0; i < kRows * kVectors; ++i) {
    hn::StoreU(sums[i / kVectors][i % kVectors], d, c[i / kVectors] + i % kVectors * kWidth);
  }
}

// Computes the panels of kVectors vectors that fit from `column` on. Returns the first column that is left.
template <class D, int kVectors>
std::int64_t add_panels(MatmulSize size, LeftOperand a, Rows b, Rows c, std::int64_t column) {
  constexpr std::int64_t kWidth = kVectors * static_cast<std::int64_t>(hn::MaxLanes(D()));
  for (; column + kWidth <= size.n; column += kWidth) {
    const Rows panel{b.data + column, b.stride};
    std::int64_t row = 0;
    for (; row + 4 <= size.m; row += 4) {
      add_tile<D, 4, kVectors>(size.k, {a.data + row * a.row_stride, a.row_stride, a.column_stride}, panel,
                               {c[row] + column, c.stride});
    }
    for (; row < size.m; ++row) {
      add_tile<D, 1, kVectors>(size.k, {a.data + row * a.row_stride, a.row_stride, a.column_stride}, panel,
                               {c[row] + column, c.stride});
    }
  }
  return column;
}

void add_matmul(MatmulSize size, LeftOperand a, Rows b, Rows c) {
  std::int64_t column = add_panels<Lanes, kTileVectors>(size, a, b, c, 0);
  column = add_panels<Lanes, 2>(size, a, b, c, column);
  column = add_panels<Lanes, 1>(size, a, b, c, column);
  add_panels<OneLane, 1>(size, a, b, c, column);
}

// Calls f(d, i) for whole vectors, then for the remaining elements.
template <class F>
HWY_INLINE void for_vectors(std::int64_t n, const F& f) {
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    f(Lanes(), i);
  }
  for (; i < n; ++i) {
    f(OneLane(), i);
  }
}

void scale(std::int64_t n, float factor, const float* x, float* y) {
  for_vectors(n,
              [=](auto d, std::int64_t i) HWY_ATTR { hn::StoreU(hn::Mul(hn::Set(d, factor), hn::LoadU(d, x + i)), d, y + i); });
}

void add_scaled(std::int64_t n, float factor, const float* x, float* y) {
  for_vectors(n, [=](auto d, std::int64_t i) HWY_ATTR {
    hn::StoreU(hn::MulAdd(hn::Set(d, factor), hn::LoadU(d, x + i), hn::LoadU(d, y + i)), d, y + i);
  });
}

void add_product(std::int64_t n, const float* a, const float* b, float* y) {
  for_vectors(n, [=](auto d, std::int64_t i) HWY_ATTR {
    hn::StoreU(hn::MulAdd(hn::LoadU(d, a + i), hn::LoadU(d, b + i), hn::LoadU(d, y + i)), d, y + i);
  });
}

float dot(std::int64_t n, const float* a, const float* b) {
  const Lanes d;
  auto sums = hn::Zero(d);
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    sums = hn::MulAdd(hn::LoadU(d, a + i), hn::LoadU(d, b + i), sums);
  }
  float sum = hn::GetLane(hn::SumOfLanes(d, sums));
  for (; i < n; ++i) {
    sum += a[i] * b[i];
  }
  return sum;
}

void silu(std::int64_t n, float* x) {
  for_vectors(n, [=](auto d, std::int64_t i) HWY_ATTR {
    const auto value = hn::LoadU(d, x + i);
    hn::StoreU(hn::Mul(value, sigmoid(d, value)), d, x + i);
  });
}

// d silu / dx = s (1 + x (1 - s)) with s = sigmoid(x).
void silu_backward(std::int64_t n, const float* grad, float* x) {
  for_vectors(n, [=](auto d, std::int64_t i) HWY_ATTR {
    const auto one = hn::Set(d, 1.0F), value = hn::LoadU(d, x + i), s = sigmoid(d, value);
    hn::StoreU(hn::Mul(hn::LoadU(d, grad + i), hn::Mul(s, hn::MulAdd(value, hn::Sub(one, s), one))), d, x + i);
  });
}

const VectorKernels& vector_kernels_of_target() {
  static constexpr VectorKernels kKernels = {.add_matmul = add_matmul,
                                             .scale = scale,
                                             .add_scaled = add_scaled,
                                             .add_product = add_product,
                                             .dot = dot,
                                             .silu = silu,
                                             .silu_backward = silu_backward};
  return kKernels;
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(vector_kernels_of_target);

const VectorKernels& vector_kernels() {
  return HWY_DYNAMIC_DISPATCH(vector_kernels_of_target)();
}

}  // namespace rhea::ops::cpu
#endif
