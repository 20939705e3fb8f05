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

// Converts a part of x to fp32 rows of kWidth, and pads them with zeros. `ahead` is the offset of a part to prefetch, or 0.
template <std::int64_t kWidth, class T>
HWY_INLINE void copy_part(const MatrixPart<T>& x, std::int64_t ahead, float* to) {
  constexpr std::int64_t kLine = 64 / sizeof(T);
  const PanelLanes d;
  for (std::int64_t row = 0; row < x.rows; ++row, to += kWidth) {
    const T* from = x.data + (row * x.stride);
    for (std::int64_t column = 0; ahead != 0 && column < kWidth; column += kLine) {
      hwy::Prefetch(from + ahead + column);
    }
    if (x.columns == kWidth) {
#pragma GCC unroll 8
      for (std::int64_t column = 0; column < kWidth; column += kLanes) {
        hn::Store(load_floats(d, from + column), d, to + column);
      }
      continue;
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
// Step k prefetches from row k of `next`, if there is one: in a burst, prefetches would wait for each other.
template <std::int64_t kRowStride, std::int64_t kStepStride, class T = float>
HWY_INLINE void add_tile(const float* a, const float* panel, std::int64_t steps, float* sums,
                         const MatrixPart<T>* next = nullptr) {
  const PanelLanes d;
  constexpr std::int64_t kSums = kTileRows * kVectors;
  hn::Vec<PanelLanes> own[kSums];
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kSums; ++i) {
    own[i] = hn::LoadU(d, sums + (i * kLanes));
  }
#pragma GCC unroll 2
  for (std::int64_t k = 0; k < steps; ++k) {
    if (next != nullptr) {
      __builtin_prefetch(next->data + (k * next->stride), 0, 2);
    }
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

// sums = kTileRows rows of x, read in place, times the panel. Prefetches the next rows.
HWY_INLINE void multiply_tile(const float* x, std::int64_t stride, const float* panel, std::int64_t steps, float* sums) {
  const PanelLanes d;
  constexpr std::int64_t kSums = kTileRows * kVectors;
  hn::Vec<PanelLanes> own[kSums];
#pragma GCC unroll 16
  for (auto& sum : own) {
    sum = hn::Zero(d);
  }
#pragma GCC unroll 4
  for (std::int64_t k = 0; k < steps; ++k) {
    hwy::Prefetch(x + (kTileRows * (stride + k)));
#pragma GCC unroll 16
    for (std::int64_t i = 0; i < kSums; ++i) {
      const auto factor = hn::Set(d, x[(i / kVectors * stride) + k]);
      own[i] = hn::MulAdd(factor, hn::LoadU(d, panel + (k * kSkinnyPanel) + (i % kVectors * kLanes)), own[i]);
    }
  }
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kSums; ++i) {
    hn::StoreU(own[i], d, sums + (i * kLanes));
  }
}

template <class T>
void transposed_by_panel(const MatrixPart<T>& x, const float* panel, float* sums) {
  constexpr std::int64_t kDepth = 32;
  HWY_ALIGN float part[kDepth * kSkinnyBlock];
  std::fill_n(sums, kSkinnyBlock * kSkinnyPanel, 0.0F);
  for (std::int64_t first = 0; first < x.rows; first += kDepth) {
    const std::int64_t depth = std::min(kDepth, x.rows - first);
    copy_part<kSkinnyBlock, T>({x.data + (first * x.stride), depth, x.columns, x.stride}, /*ahead=*/0, part);
    for (std::int64_t column = 0; column < x.columns; column += kTileRows) {
      const MatrixPart<T> next{.data = x.data + ((first + kDepth) * x.stride) + column, .stride = x.stride};
      add_tile<1, kSkinnyBlock>(part + column, panel + (first * kSkinnyPanel), depth, sums + (column * kSkinnyPanel), &next);
    }
  }
}

void weighted_rows(const MatrixPart<float>& x, const float* weights, std::int64_t step, float* sums) {
  const PanelLanes d;
  constexpr std::int64_t kSums = kSummedColumns / kLanes;
  for (std::int64_t column = 0; column < x.columns; column += kSummedColumns) {
    hn::Vec<PanelLanes> own[kSums];
#pragma GCC unroll 8
    for (auto& sum : own) {
      sum = hn::Zero(d);
    }
    for (std::int64_t row = 0; row < x.rows; ++row) {
      const auto weight = hn::Set(d, weights[row * step]);
#pragma GCC unroll 8
      for (std::int64_t i = 0; i < kSums; ++i) {
        own[i] = hn::MulAdd(weight, hn::LoadU(d, x.data + (row * x.stride) + column + (i * kLanes)), own[i]);
      }
    }
#pragma GCC unroll 8
    for (std::int64_t i = 0; i < kSums; ++i) {
      hn::StoreU(own[i], d, sums + column + (i * kLanes));
    }
  }
}

void floats_by_panel(const MatrixPart<float>& x, const float* panel, float* sums) {
  constexpr std::int64_t kCacheWays = 8;  // more rows than this may evict each other from the L1 cache
  if (kTileRows > kCacheWays || x.rows % kTileRows != 0) {
    by_panel(x, panel, sums);
    return;
  }
  for (std::int64_t row = 0; row < x.rows; row += kTileRows) {
    multiply_tile(x.data + (row * x.stride), x.stride, panel, x.columns, sums + (row * kSkinnyPanel));
  }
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
HWY_EXPORT(weighted_rows);

void sum_weighted_rows(const MatrixPart<float>& x, const float* weights, std::int64_t step, float* sums) {
  HWY_DYNAMIC_DISPATCH(weighted_rows)(x, weights, step, sums);
}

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
