// One of ggml's quantized blocks: choosing its scales, and packing its levels.
#pragma once

#include "rhea/core/ggml_type.h"
#include "rhea/ops/cpu/scale_search.h"

#include <cstdint>
#include <span>

namespace rhea::ops {

using cpu::Grid;
using cpu::LevelRange;

LevelRange level_range(GgmlType type);

// Chooses the scales of consecutive blocks with a small squared error, weighted by `importance` unless that is null, and writes
// them into the blocks. Each group gets its grid exactly as a reader of the block will.
void fit_scales(GgmlType type, const float* values, const float* importance, std::span<Grid> grids, std::uint8_t* blocks);

// Writes the levels into the block, and leaves its scales as they are.
void pack_levels(GgmlType type, const std::int8_t* levels, std::uint8_t* block);

// Writes an fp16 number, and returns it as it will be read.
float write_half(float value, std::uint8_t* to);

}  // namespace rhea::ops
