// Quantization-aware training searches in every step. Each lane of a vector works on a group of its own, so the results do not
// depend on the number of lanes.
#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/scale_search.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/scale_search.h"
#include "rhea/ops/cpu/transpose-inl.h"

#include <algorithm>
#include <array>
#include <limits>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

constexpr std::int64_t kGroupsAtOnce = kTransposedRows;
constexpr hn::CappedTag<float, kGroupsAtOnce> kFloats;
using Floats = hn::Vec<decltype(kFloats)>;

// By how many levels the least and the greatest weight lie outside the grid. Above 0 they are clipped, for finer steps.
struct Overshoot {
  float below, above;
};
// The ranges that are tried: each adds most to those before it, on normal and heavy-tailed weights.
constexpr std::array<Overshoot, 7> kWithOffset = {
    {{0, 0}, {0.45F, -0.15F}, {-0.15F, 0.3F}, {-0.9F, 0.15F}, {0.3F, 0.15F}, {-0.15F, 0.6F}, {-0.9F, -0.9F}}};
constexpr std::array<Overshoot, 7> kWithoutOffset = {
    {{0, 0}, {-0.9F, 0}, {-0.6F, 0}, {-0.3F, 0}, {0.25F, 0}, {0.5F, 0}, {0.8F, 0}}};

struct Grids {
  Floats scale, offset;
};

// Number i of a group is at i * kGroupsAtOnce.
struct Groups {
  const float* values;
  const float* importance;
};

// Sums over a group, each term weighted by its importance.
struct GroupSums {
  Floats count, value;
  Floats level, level_squared, product;
};

HWY_INLINE Floats all(float value) {
  return hn::Set(kFloats, value);
}

HWY_INLINE Floats reciprocal_or_zero(Floats scale) {
  return hn::IfThenElseZero(hn::Abs(scale) >= all(std::numeric_limits<float>::min()), all(1) / scale);
}

HWY_INLINE Floats clamp_and_round(Floats levels, const LevelRange& range) {
  const Floats drops_fraction = all(0x1.8p23F);
  levels = hn::Min(hn::Max(levels, all(static_cast<float>(range.lowest))), all(static_cast<float>(range.highest)));
  return (levels + drops_fraction) - drops_fraction;
}

HWY_INLINE void sum_levels(const Groups& groups, const Grids& grid, const LevelRange& range, GroupSums& sums) {
  const Floats factor = reciprocal_or_zero(grid.scale);
  sums.level = sums.level_squared = sums.product = all(0);
  for (std::int64_t i = 0; i < range.group_size * kGroupsAtOnce; i += kGroupsAtOnce) {
    const Floats value = hn::LoadU(kFloats, groups.values + i);
    const Floats nearest = clamp_and_round((value - grid.offset) * factor, range);
    const Floats weighted = hn::LoadU(kFloats, groups.importance + i) * nearest;
    sums.level += weighted;
    sums.level_squared += weighted * nearest;
    sums.product += weighted * value;
  }
}

template <class Mask>
HWY_INLINE Grids choose(Mask mask, const Grids& yes, const Grids& no) {
  return {.scale = hn::IfThenElse(mask, yes.scale, no.scale), .offset = hn::IfThenElse(mask, yes.offset, no.offset)};
}

// Returns the grid with the least squared error for these levels.
HWY_INLINE Grids least_squares_grid(const GroupSums& sums, bool has_offset) {
  const Grids through_zero{.scale = sums.product * reciprocal_or_zero(sums.level_squared), .offset = all(0)};
  if (!has_offset) {
    return through_zero;
  }
  const Floats determinant = sums.count * sums.level_squared - sums.level * sums.level;
  const auto has_one_level = determinant <= all(1e-4F) * sums.count * sums.level_squared;
  const Floats scale = hn::IfThenZeroElse(has_one_level, (sums.count * sums.product - sums.level * sums.value) / determinant);
  const Floats offset = (sums.value - scale * sums.level) / sums.count;
  return choose(offset <= all(0), {.scale = scale, .offset = offset}, through_zero);
}

// Returns the squared error, without the sum of the squared values, which all grids share.
HWY_INLINE Floats relative_error(const GroupSums& sums, const Grids& grid) {
  const Floats of_scale = grid.scale * (grid.scale * sums.level_squared + all(2) * (grid.offset * sums.level - sums.product));
  return of_scale + grid.offset * (grid.offset * sums.count - all(2) * sums.value);
}

// Without an offset, the weight of the largest magnitude takes the lowest level, which has no positive counterpart.
HWY_INLINE Grids spanning_grid(Floats least, Floats most, const LevelRange& range, Overshoot overshoot) {
  if (range.lowest < 0) {
    const Floats extreme = hn::IfThenElse(hn::Neg(least) > most, least, most);
    return {.scale = extreme / all(static_cast<float>(range.lowest) - overshoot.below), .offset = all(0)};
  }
  const Floats scale = (most - least) / all(static_cast<float>(range.highest) + overshoot.below + overshoot.above);
  return {.scale = scale, .offset = hn::Min(all(0), least + scale * all(overshoot.below))};
}

HWY_INLINE Grids best_grids(const Groups& groups, const LevelRange& range) {
  Floats least = all(0);
  Floats most = hn::LoadU(kFloats, groups.values);
  GroupSums sums{.count = all(0), .value = all(0), .level = all(0), .level_squared = all(0), .product = all(0)};
  for (std::int64_t i = 0; i < range.group_size * kGroupsAtOnce; i += kGroupsAtOnce) {
    const Floats value = hn::LoadU(kFloats, groups.values + i);
    const Floats importance = hn::LoadU(kFloats, groups.importance + i);
    least = hn::Min(least, value);
    most = hn::Max(most, value);
    sums.count += importance;
    sums.value += importance * value;
  }
  const bool has_offset = range.lowest == 0;
  Grids best{.scale = all(0), .offset = all(0)};
  Floats least_error = all(std::numeric_limits<float>::infinity());
  for (const Overshoot overshoot : has_offset ? kWithOffset : kWithoutOffset) {
    sum_levels(groups, spanning_grid(least, most, range, overshoot), range, sums);
    const Grids grid = least_squares_grid(sums, has_offset);
    const Floats error = relative_error(sums, grid);
    best = choose(error < least_error, grid, best);
    least_error = hn::IfThenElse(error < least_error, error, least_error);
  }
  return best;
}

template <int kGroupSize>
HWY_INLINE void transpose_groups(const float* from, std::int64_t count, float* to) {
  if (count == kGroupsAtOnce) {
    transpose_tile<kGroupSize>(from, to, kGroupsAtOnce);
    return;
  }
  std::array<float, kGroupSize * kGroupsAtOnce> padded = {};
  std::copy_n(from, count * kGroupSize, padded.begin());
  transpose_tile<kGroupSize>(padded.data(), to, kGroupsAtOnce);
}

template <int kGroupSize>
void search_groups(const float* values, const float* importance, LevelRange range, std::span<Grid> grids) {
  alignas(64) std::array<float, kGroupSize * kGroupsAtOnce> value_columns = {};
  alignas(64) std::array<float, kGroupSize * kGroupsAtOnce> importance_columns = {};
  importance_columns.fill(1);
  std::array<float, kGroupsAtOnce> scales = {};
  std::array<float, kGroupsAtOnce> offsets = {};
  for (std::int64_t first = 0; first < std::ssize(grids); first += kGroupsAtOnce) {
    const std::int64_t count = std::min(kGroupsAtOnce, std::ssize(grids) - first);
    transpose_groups<kGroupSize>(values + (first * kGroupSize), count, value_columns.data());
    if (importance != nullptr) {
      transpose_groups<kGroupSize>(importance + (first * kGroupSize), count, importance_columns.data());
    }
    for (std::int64_t i = 0; i < count; i += static_cast<std::int64_t>(hn::Lanes(kFloats))) {
      const Grids best = best_grids({.values = &value_columns[i], .importance = &importance_columns[i]}, range);
      hn::StoreU(best.scale, kFloats, &scales[i]);
      hn::StoreU(best.offset, kFloats, &offsets[i]);
    }
    for (std::int64_t i = 0; i < count; ++i) {
      grids[first + i] = {.scale = scales[i], .offset = offsets[i]};
    }
  }
}

void search_kernel(const float* values, const float* importance, LevelRange range, std::span<Grid> grids) {
  if (range.group_size == 16) {
    search_groups<16>(values, importance, range, grids);
  } else {
    search_groups<32>(values, importance, range, grids);
  }
}

void extremes_kernel(const float* values, std::span<float> extremes) {
  constexpr int kGroupSize = 32;
  alignas(64) std::array<float, kGroupSize * kGroupsAtOnce> columns = {};
  std::array<float, kGroupsAtOnce> found = {};
  for (std::int64_t first = 0; first < std::ssize(extremes); first += kGroupsAtOnce) {
    const std::int64_t count = std::min(kGroupsAtOnce, std::ssize(extremes) - first);
    transpose_groups<kGroupSize>(values + (first * kGroupSize), count, columns.data());
    for (std::int64_t group = 0; group < count; group += static_cast<std::int64_t>(hn::Lanes(kFloats))) {
      Floats extreme = hn::LoadU(kFloats, &columns[group]);
      Floats zero_or_nan = all(0);
      for (std::int64_t i = group; i < std::ssize(columns); i += kGroupsAtOnce) {
        const Floats value = hn::LoadU(kFloats, &columns[i]);
        extreme = hn::IfThenElse(hn::Abs(value) > hn::Abs(extreme), value, extreme);
        zero_or_nan += value * all(0);
      }
      hn::StoreU(extreme - zero_or_nan, kFloats, &found[group]);
    }
    std::copy_n(found.begin(), count, &extremes[first]);
  }
}

void rounding_kernel(const float* values, std::span<const Grid> grids, LevelRange range, std::int8_t* levels) {
  const hn::Rebind<std::int8_t, decltype(kFloats)> bytes;
  for (const Grid grid : grids) {
    const Floats factor = reciprocal_or_zero(all(grid.scale));
    for (std::int64_t i = 0; i < range.group_size; i += static_cast<std::int64_t>(hn::Lanes(kFloats))) {
      const Floats nearest = clamp_and_round((hn::LoadU(kFloats, values + i) - all(grid.offset)) * factor, range);
      hn::StoreU(hn::DemoteTo(bytes, hn::NearestInt(nearest)), bytes, levels + i);
    }
    values += range.group_size;
    levels += range.group_size;
  }
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(search_kernel);
HWY_EXPORT(extremes_kernel);
HWY_EXPORT(rounding_kernel);

void search_grids(const float* values, const float* importance, const LevelRange& range, std::span<Grid> grids) {
  HWY_DYNAMIC_DISPATCH(search_kernel)(values, importance, range, grids);
}

void find_extremes(const float* values, std::span<float> extremes) {
  HWY_DYNAMIC_DISPATCH(extremes_kernel)(values, extremes);
}

void round_to_grids(const float* values, std::span<const Grid> grids, const LevelRange& range, std::int8_t* levels) {
  HWY_DYNAMIC_DISPATCH(rounding_kernel)(values, grids, range, levels);
}

}  // namespace rhea::ops::cpu
#endif
