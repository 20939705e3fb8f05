#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/lora/low_rank_kernel.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/lora/low_rank_kernel.h"
#include "rhea/ops/cpu/pack_kernels.h"

#include <algorithm>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

constexpr std::int64_t kBlockColumns = LowRankUpdate::kBlockColumns;

// sums [kBlockColumns] += u [rank] times factors [rank, kBlockColumns].
HWY_INLINE void add_row(const float* u, const float* factors, std::int64_t rank, float* sums) {
  const hn::CappedTag<float, 16> d;
  constexpr std::int64_t kLanes = hn::MaxLanes(d);
  constexpr std::int64_t kVectors = kBlockColumns / kLanes;
  hn::Vec<decltype(d)> own[kVectors];
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kVectors; ++i) {
    own[i] = hn::LoadU(d, sums + (i * kLanes));
  }
  for (std::int64_t r = 0; r < rank; ++r) {
#pragma GCC unroll 16
    for (std::int64_t i = 0; i < kVectors; ++i) {
      own[i] = hn::MulAdd(hn::Set(d, u[r]), hn::LoadU(d, factors + (r * kBlockColumns) + (i * kLanes)), own[i]);
    }
  }
#pragma GCC unroll 16
  for (std::int64_t i = 0; i < kVectors; ++i) {
    hn::StoreU(own[i], d, sums + (i * kLanes));
  }
}

void add_low_rank_columns(const LowRankUpdate& update, std::int64_t first) {
  constexpr std::int64_t kRankStep = 16;
  const hn::CappedTag<float, 16> d;
  const auto transpose = pack_kernels<float>().transpose_columns;
  const std::int64_t width = std::min(kBlockColumns, update.columns - first);
  HWY_ALIGN float factors[kRankStep * kBlockColumns] = {};
  HWY_ALIGN float narrow_row[kBlockColumns] = {};
  for (std::int64_t begin = 0; begin < update.rank; begin += kRankStep) {
    const std::int64_t rank = std::min(kRankStep, update.rank - begin);
    transpose(update.up + (first * update.rank) + begin, update.rank, rank, width, factors, kBlockColumns);
    for (float* factor = factors; factor < factors + (rank * kBlockColumns); factor += hn::Lanes(d)) {
      hn::Store(hn::Mul(hn::Load(d, factor), hn::Set(d, update.scale)), d, factor);
    }
    for (std::int64_t row = 0; row < update.rows; ++row) {
      const float* u = update.u + (row * update.rank) + begin;
      float* y = update.y + (row * update.columns) + first;
      if (width == kBlockColumns) {
        add_row(u, factors, rank, y);
      } else {
        std::copy_n(y, width, narrow_row);
        add_row(u, factors, rank, narrow_row);
        std::copy_n(narrow_row, width, y);
      }
    }
  }
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(add_low_rank_columns);

void add_low_rank_block(const LowRankUpdate& update, std::int64_t first) {
  HWY_DYNAMIC_DISPATCH(add_low_rank_columns)(update, first);
}

}  // namespace rhea::ops::cpu
#endif
