// Finds the uniform grid that represents a group of weights best, by trying a few ranges and refitting each by least squares.
#pragma once

#include <cstdint>
#include <span>

namespace rhea::ops::cpu {

struct LevelRange {
  int lowest, highest;
  std::int64_t group_size;  // 16 or 32
};

// A weight is scale * level + offset.
struct Grid {
  float scale = 0, offset = 0;
};

// Finds the grids of consecutive groups, the same on every CPU. `importance` weights the squared errors, and may be null.
// An offset is 0 if the range has negative levels, and otherwise at most 0, as K-quants require.
void search_grids(const float* values, const float* importance, const LevelRange& range, std::span<Grid> grids);

// Finds the first value of the largest magnitude in each group of 32, or NaN if one is not finite.
void find_extremes(const float* values, std::span<float> extremes);

// Rounds the values of consecutive groups to the nearest levels of their grids.
void round_to_grids(const float* values, std::span<const Grid> grids, const LevelRange& range, std::int8_t* levels);

}  // namespace rhea::ops::cpu
