#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/lora/skinny_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/lora/skinny_kernels.h"

#include <hwy/cache_control.h>

#include <algorithm>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using PanelLanes = hn::CappedTag<float, kSkinnyPanel>;
constexpr std::int64_t kLanes = hn::MaxLanes(PanelLanes());
constexpr std::int64_t kVectors = kSkinnyPanel / kLanes;
constexpr std::int64_t kTileRows = std::max<std::int64_t>(1, 12 / kVectors);  // 12 accumulators
static_assert(kSkinnyBlock % kTileRows == 0);

// Converts a part of x to fp32 rows of kWidth, and pads them with zeros. `ahead` is the offset of the part that is copied next.
template <std::int64_t kWidth, class T>
HWY_INLINE void copy_part(const MatrixPart<T>& x, std::int64_t ahead, float* to) {
  constexpr std::int64_t kLine = 64 / sizeof(T);
  const PanelLanes d;
  for (std::int64_t row = 0; row < x.rows; ++row, to += kWidth) {
    const T* from = x.data + (row * x.stride);
    for (std::int64_t column = 0; column < kWidth; column += kLine) {
      hwy::Prefetch(from + ahead + column);
    }
    std::int64_t column = 0;
    for (; column + kLanes <= x.columns; column += kLanes) {
      hn::Store(load_floats(d, from + column), d, to + column);
    }
    for (; column < kWidth; ++column) {
      to[column] = column < x.columns ? to_float(from[column]) : 0.0F;
    }
  }
}

// sums[i][:] += a[i * kRowStride + k * kStepStride] * panel[k][:], for kTileRows values of i and k < steps.
template <std::int64_t kRowStride, std::int64_t kStepStride>
HWY_INLINE void add_tile(const float* a, const float* panel, std::int64_t steps, float* sums) {
  const PanelLanes d;
  constexpr std::int64_t kSums = kTileRows * kVectors;
  hn::Vec<PanelLanes> own[kSums];
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kSums; ++i) {
    own[i] = hn::LoadU(d, sums + (i * kLanes));
  }
  for (std::int64_t k = 0; k < steps; ++k) {
#pragma GCC unroll 16
    for (std::int64_t i = 0; i < kSums; ++i) {
      const auto factor = hn::Set(d, a[(i / kVectors * kRowStride) + (k * kStepStride)]);
      own[i] = hn::MulAdd(factor, hn::LoadU(d, panel + (k * kSkinnyPanel) + (i % kVectors * kLanes)), own[i]);
    }
  }
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kSums; ++i) {
    hn::StoreU(own[i], d, sums + (i * kLanes));
  }
}

template <class T>
void by_panel(const MatrixPart<T>& x, const float* panel, float* sums) {
  constexpr std::int64_t kDepth = 192;
  HWY_ALIGN float part[kTileRows * kDepth] = {};
  std::fill_n(sums, kSkinnyBlock * kSkinnyPanel, 0.0F);
  for (std::int64_t row = 0; row < x.rows; row += kTileRows) {
    for (std::int64_t first = 0; first < x.columns; first += kDepth) {
      const std::int64_t depth = std::min(kDepth, x.columns - first);
      const std::int64_t ahead = first + kDepth < x.columns ? kDepth : (kTileRows * x.stride) - first;
      copy_part<kDepth, T>({x.data + (row * x.stride) + first, std::min(kTileRows, x.rows - row), depth, x.stride}, ahead, part);
      add_tile<kDepth, 1>(part, panel + (first * kSkinnyPanel), depth, sums + (row * kSkinnyPanel));
    }
  }
}

template <class T>
void transposed_by_panel(const MatrixPart<T>& x, const float* panel, float* sums) {
  constexpr std::int64_t kDepth = 32;
  HWY_ALIGN float part[kDepth * kSkinnyBlock];
  std::fill_n(sums, kSkinnyBlock * kSkinnyPanel, 0.0F);
  for (std::int64_t first = 0; first < x.rows; first += kDepth) {
    const std::int64_t depth = std::min(kDepth, x.rows - first);
    copy_part<kSkinnyBlock, T>({x.data + (first * x.stride), depth, x.columns, x.stride}, kDepth * x.stride, part);
    for (std::int64_t column = 0; column < x.columns; column += kTileRows) {
      add_tile<1, kSkinnyBlock>(part + column, panel + (first * kSkinnyPanel), depth, sums + (column * kSkinnyPanel));
    }
  }
}

void floats_by_panel(const MatrixPart<float>& x, const float* panel, float* sums) {
  by_panel(x, panel, sums);
}

void bfloat16s_by_panel(const MatrixPart<at::BFloat16>& x, const float* panel, float* sums) {
  by_panel(x, panel, sums);
}

void transposed_floats_by_panel(const MatrixPart<float>& x, const float* panel, float* sums) {
  transposed_by_panel(x, panel, sums);
}

void transposed_bfloat16s_by_panel(const MatrixPart<at::BFloat16>& x, const float* panel, float* sums) {
  transposed_by_panel(x, panel, sums);
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(floats_by_panel);
HWY_EXPORT(bfloat16s_by_panel);
HWY_EXPORT(transposed_floats_by_panel);
HWY_EXPORT(transposed_bfloat16s_by_panel);

void multiply_by_panel(const MatrixPart<float>& x, const float* panel, float* sums) {
  HWY_DYNAMIC_DISPATCH(floats_by_panel)(x, panel, sums);
}

void multiply_by_panel(const MatrixPart<at::BFloat16>& x, const float* panel, float* sums) {
  HWY_DYNAMIC_DISPATCH(bfloat16s_by_panel)(x, panel, sums);
}

void multiply_transposed_by_panel(const MatrixPart<float>& x, const float* panel, float* sums) {
  HWY_DYNAMIC_DISPATCH(transposed_floats_by_panel)(x, panel, sums);
}

void multiply_transposed_by_panel(const MatrixPart<at::BFloat16>& x, const float* panel, float* sums) {
  HWY_DYNAMIC_DISPATCH(transposed_bfloat16s_by_panel)(x, panel, sums);
}

}  // namespace rhea::ops::cpu
#endif
