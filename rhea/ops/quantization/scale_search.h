// Finds the uniform grid that represents a group of weights best, by trying a few ranges and refitting each by least squares.
#pragma once

#include "rhea/ops/quantization/block_format.h"

namespace rhea::ops {

struct Grid {
  float scale = 0, offset = 0;
};

// The offset is 0 if the range has negative levels, and otherwise at most 0, as K-quants require. group_size is a multiple of 4.
Grid search_grid(const float* values, const float* importance, const LevelRange& range);

// Rounds a group's values to the nearest levels of the grid.
void round_to_grid(const float* values, const Grid& grid, const LevelRange& range, std::int8_t* levels);

}  // namespace rhea::ops
