// One of ggml's quantized blocks: choosing its scales, and packing its levels.
#pragma once

#include "rhea/core/ggml_type.h"

#include <array>
#include <cstdint>

namespace rhea::ops {

inline constexpr std::int64_t kMaxBlockSize = 256;

// A weight is scale * level + offset, with the scale and offset of its group.
struct LevelRange {
  int lowest, highest;
  std::int64_t group_size;
};

struct BlockScales {
  std::array<float, 16> scales = {}, offsets = {};  // of each group, exactly as a reader of the block gets them
};

LevelRange level_range(GgmlType type);

// Chooses the scales with a small squared error, weighted by `importance`, and writes them into the block.
BlockScales fit_scales(GgmlType type, const float* values, const float* importance, std::uint8_t* block);

// Rounds each of a block's values to its nearest level.
void nearest_levels(GgmlType type, const float* values, const BlockScales& scales, std::int8_t* levels);

// Writes the levels into the block, and leaves its scales as they are.
void pack_levels(GgmlType type, const std::int8_t* levels, std::uint8_t* block);

// Writes an fp16 number, and returns it as it will be read.
float write_half(float value, std::uint8_t* to);

}  // namespace rhea::ops
