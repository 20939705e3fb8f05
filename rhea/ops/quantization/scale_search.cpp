#include "rhea/ops/quantization/scale_search.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <limits>

namespace rhea::ops {
namespace {

// Quantization-aware training searches in every step. Four lanes are what every CPU has, so all give the same blocks.
constexpr std::int64_t kFloatLanes = 4;
using FourFloats = float __attribute__((vector_size(kFloatLanes * sizeof(float))));

// By how many levels the least and the greatest weight lie outside the grid. Above 0 they are clipped, for finer steps.
struct Overshoot {
  float below, above;
};
// The ranges that are tried: each adds most to those before it, on normal and heavy-tailed weights.
constexpr std::array<Overshoot, 7> kWithOffset = {
    {{0, 0}, {0.45F, -0.15F}, {-0.15F, 0.3F}, {-0.9F, 0.15F}, {0.3F, 0.15F}, {-0.15F, 0.6F}, {-0.9F, -0.9F}}};
constexpr std::array<Overshoot, 7> kWithoutOffset = {
    {{0, 0}, {-0.9F, 0}, {-0.6F, 0}, {-0.3F, 0}, {0.25F, 0}, {0.5F, 0}, {0.8F, 0}}};

FourFloats load_four(const float* from) {
  FourFloats values;
  std::memcpy(&values, from, sizeof values);
  return values;
}

float sum_of_lanes(FourFloats values) {
  return (values[0] + values[1]) + (values[2] + values[3]);
}

float reciprocal_or_zero(float scale) {
  return std::abs(scale) >= std::numeric_limits<float>::min() ? 1 / scale : 0;
}

FourFloats clamp_and_round(FourFloats levels, const LevelRange& range) {
  constexpr float kDropsFraction = 0x1.8p23F;
  const FourFloats lowest = FourFloats{} + static_cast<float>(range.lowest);
  const FourFloats highest = FourFloats{} + static_cast<float>(range.highest);
  levels = levels > lowest ? levels : lowest;
  levels = levels < highest ? levels : highest;
  return (levels + kDropsFraction) - kDropsFraction;
}

// Sums over a group, each term weighted by its importance.
struct GroupSums {
  float count = 0, value = 0;
  float level = 0, level_squared = 0, product = 0;
};

void sum_levels(const float* values, const float* importance, const Grid& grid, const LevelRange& range, GroupSums& sums) {
  const float factor = reciprocal_or_zero(grid.scale);
  FourFloats level = {};
  FourFloats level_squared = {};
  FourFloats product = {};
  for (std::int64_t i = 0; i < range.group_size; i += kFloatLanes) {
    const FourFloats value = load_four(values + i);
    const FourFloats nearest = clamp_and_round((value - grid.offset) * factor, range);
    const FourFloats weighted = load_four(importance + i) * nearest;
    level += weighted;
    level_squared += weighted * nearest;
    product += weighted * value;
  }
  sums.level = sum_of_lanes(level);
  sums.level_squared = sum_of_lanes(level_squared);
  sums.product = sum_of_lanes(product);
}

// Returns the grid with the least squared error for these levels.
Grid least_squares_grid(const GroupSums& sums, bool has_offset) {
  constexpr float kSingular = 1e-4F;
  const float determinant = sums.count * sums.level_squared - sums.level * sums.level;
  const bool is_singular = determinant <= kSingular * sums.count * sums.level_squared;
  if (has_offset && is_singular && sums.value < 0) {
    return {.offset = sums.value / sums.count};  // all weights have one level
  }
  if (has_offset && !is_singular) {
    const float scale = (sums.count * sums.product - sums.level * sums.value) / determinant;
    const float offset = (sums.value - scale * sums.level) / sums.count;
    if (offset <= 0) {
      return {.scale = scale, .offset = offset};
    }
  }
  return {.scale = sums.product * reciprocal_or_zero(sums.level_squared)};
}

// Returns the squared error, without the sum of the squared values, which all grids share.
float relative_error(const GroupSums& sums, const Grid& grid) {
  const float of_scale = grid.scale * (grid.scale * sums.level_squared + 2 * grid.offset * sums.level - 2 * sums.product);
  return of_scale + grid.offset * (grid.offset * sums.count - 2 * sums.value);
}

// Without an offset, the weight of the largest magnitude takes the lowest level, which has no positive counterpart.
Grid spanning_grid(float least, float most, const LevelRange& range, Overshoot overshoot) {
  if (range.lowest < 0) {
    const float extreme = -least > most ? least : most;
    return {.scale = extreme / (static_cast<float>(range.lowest) - overshoot.below)};
  }
  const float scale = (most - least) / (static_cast<float>(range.highest) + overshoot.below + overshoot.above);
  return {.scale = scale, .offset = std::min(0.0F, least + scale * overshoot.below)};
}

}  // namespace

Grid search_grid(const float* values, const float* importance, const LevelRange& range) {
  FourFloats below = {};
  FourFloats above = load_four(values);
  FourFloats count = {};
  FourFloats total = {};
  for (std::int64_t i = 0; i < range.group_size; i += kFloatLanes) {
    const FourFloats value = load_four(values + i);
    below = value < below ? value : below;
    above = value > above ? value : above;
    count += load_four(importance + i);
    total += load_four(importance + i) * value;
  }
  const float least = std::min({below[0], below[1], below[2], below[3]});
  const float most = std::max({above[0], above[1], above[2], above[3]});

  GroupSums sums{.count = sum_of_lanes(count), .value = sum_of_lanes(total)};
  const bool has_offset = range.lowest == 0;
  Grid best;
  float least_error = std::numeric_limits<float>::infinity();
  for (const Overshoot overshoot : has_offset ? kWithOffset : kWithoutOffset) {
    sum_levels(values, importance, spanning_grid(least, most, range, overshoot), range, sums);
    const Grid grid = least_squares_grid(sums, has_offset);
    if (const float error = relative_error(sums, grid); error < least_error) {
      least_error = error;
      best = grid;
    }
  }
  return best;
}

void round_to_grid(const float* values, const Grid& grid, const LevelRange& range, std::int8_t* levels) {
  const float factor = reciprocal_or_zero(grid.scale);
  for (std::int64_t i = 0; i < range.group_size; i += kFloatLanes) {
    const FourFloats nearest = clamp_and_round((load_four(values + i) - grid.offset) * factor, range);
    for (std::int64_t lane = 0; lane < kFloatLanes; ++lane) {
      levels[i + lane] = static_cast<std::int8_t>(nearest[lane]);
    }
  }
}

}  // namespace rhea::ops
