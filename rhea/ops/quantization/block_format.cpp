#include "rhea/ops/quantization/block_format.h"

#include "rhea/core/error.h"
#include "rhea/ops/quantization/scale_search.h"

#include <c10/util/Half.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <span>

namespace rhea::ops {
namespace {

constexpr std::int64_t kSmallBlock = 32;
constexpr std::int64_t kKHeaderBytes = 16;  // of Q4_K and Q5_K: two fp16 numbers, and eight scales and offsets of six bits
constexpr std::int64_t kQ6ScalesAt = 192, kQ6FactorAt = 208;

// The second level of a K-quant: each group's scale is a small integer times the block's fp16 factor.
int scale_level(float scale, float factor, int lowest, int highest) {
  const float level = factor == 0 ? 0 : std::nearbyint(scale / factor);
  return static_cast<int>(std::fmin(std::fmax(level, static_cast<float>(lowest)), static_cast<float>(highest)));
}

void store_k_scales(BlockScales& fitted, std::uint8_t* block) {
  constexpr int kGroups = 8, kHighest = 63;
  const float scale_factor = write_half(std::ranges::max(fitted.scales) / kHighest, block);
  const float offset_factor = write_half(-std::ranges::min(fitted.offsets) / kHighest, block + 2);
  std::uint8_t* packed = block + 4;
  for (int group = 0; group < kGroups; ++group) {
    const int scale = scale_level(fitted.scales[group], scale_factor, 0, kHighest);
    const int offset = scale_level(-fitted.offsets[group], offset_factor, 0, kHighest);
    fitted.scales[group] = scale_factor * static_cast<float>(scale);
    fitted.offsets[group] = -offset_factor * static_cast<float>(offset);
    if (group < 4) {
      packed[group] = scale;
      packed[group + 4] = offset;
    } else {  // their upper two bits go where the first four left space
      packed[group + 4] = (scale & 15) | (offset & 15) << 4;
      packed[group - 4] |= scale >> 4 << 6;
      packed[group] |= offset >> 4 << 6;
    }
  }
}

void store_q6_scales(BlockScales& fitted, std::uint8_t* block) {
  const float extreme = std::ranges::max(fitted.scales, {}, [](float scale) { return std::abs(scale); });
  const float factor = write_half(extreme / -128, block + kQ6FactorAt);
  for (std::size_t group = 0; group < fitted.scales.size(); ++group) {
    const int scale = scale_level(fitted.scales[group], factor, -128, 127);
    fitted.scales[group] = factor * static_cast<float>(scale);
    block[kQ6ScalesAt + group] = static_cast<std::uint8_t>(scale);
  }
}

// The low four bits of `count` levels, and above them those of the next `count`.
template <std::int64_t count>
void pack_nibbles(const std::int8_t* __restrict levels, int bias, std::uint8_t* __restrict to) {
  for (std::int64_t i = 0; i < count; ++i) {
    to[i] = static_cast<std::uint8_t>(((levels[i] + bias) & 15) | (levels[i + count] + bias) << 4);
  }
}

void pack_five_bits(const std::int8_t* levels, int bias, std::uint8_t* to) {
  std::uint32_t fifth = 0;
  for (std::int64_t i = 0; i < kSmallBlock; ++i) {
    fifth |= static_cast<std::uint32_t>((levels[i] + bias) >> 4) << i;
  }
  std::memcpy(to, &fifth, sizeof fifth);
  pack_nibbles<kSmallBlock / 2>(levels, bias, to + sizeof fifth);
}

// Byte i holds the bits above the fourth of level i of each of the next groups of 32.
template <int bits>
void pack_high_bits(const std::int8_t* __restrict levels, int bias, std::uint8_t* __restrict to) {
  std::fill_n(to, kSmallBlock, 0);
  for (std::int64_t group = 0; group < 8 / bits; ++group) {
    for (std::int64_t i = 0; i < kSmallBlock; ++i) {
      to[i] |= (levels[group * kSmallBlock + i] + bias) >> 4 << static_cast<int>(group * bits);
    }
  }
}

void pack_k_nibbles(const std::int8_t* levels, std::uint8_t* to) {
  for (std::int64_t i = 0; i < kMaxBlockSize; i += 2 * kSmallBlock) {
    pack_nibbles<kSmallBlock>(levels + i, 0, to + i / 2);
  }
}

void pack_q6_levels(const std::int8_t* levels, std::uint8_t* block) {
  constexpr std::int64_t kHalf = kMaxBlockSize / 2;
  for (std::int64_t first = 0; first < kMaxBlockSize; first += kHalf) {
    pack_nibbles<kHalf / 2>(levels + first, 32, block + first / 2);
    pack_high_bits<2>(levels + first, 32, block + kHalf + first / 4);
  }
}

}  // namespace

float write_half(float value, std::uint8_t* to) {
  const c10::Half half(value);
  std::memcpy(to, &half, sizeof half);
  return half;
}

LevelRange level_range(GgmlType type) {
  switch (type) {
    case GgmlType::kQ4_0: return {-8, 7, kSmallBlock};
    case GgmlType::kQ5_0: return {-16, 15, kSmallBlock};
    case GgmlType::kQ8_0: return {-127, 127, kSmallBlock};
    case GgmlType::kQ4_K: return {0, 15, kSmallBlock};
    case GgmlType::kQ5_1:
    case GgmlType::kQ5_K: return {0, 31, kSmallBlock};
    case GgmlType::kQ6_K: return {-32, 31, kSmallBlock / 2};
    default: fail("Rhea does not write blocks of type {}", ggml_block(type).name);
  }
}

BlockScales fit_scales(GgmlType type, const float* values, const float* importance, std::uint8_t* block) {
  const LevelRange range = level_range(type);
  BlockScales fitted;
  for (std::int64_t group = 0; group * range.group_size < ggml_block(type).elements; ++group) {
    const Grid grid = search_grid(values + group * range.group_size, importance + group * range.group_size, range);
    fitted.scales[group] = grid.scale;
    fitted.offsets[group] = grid.offset;
  }
  if (type == GgmlType::kQ4_K || type == GgmlType::kQ5_K) {
    store_k_scales(fitted, block);
  } else if (type == GgmlType::kQ6_K) {
    store_q6_scales(fitted, block);
  } else {
    fitted.scales[0] = write_half(fitted.scales[0], block);
  }
  if (type == GgmlType::kQ5_1) {
    fitted.offsets[0] = write_half(fitted.offsets[0], block + 2);
  }
  return fitted;
}

void nearest_levels(GgmlType type, const float* values, const BlockScales& scales, std::int8_t* levels) {
  const LevelRange range = level_range(type);
  for (std::int64_t group = 0; group * range.group_size < ggml_block(type).elements; ++group) {
    const std::int64_t first = group * range.group_size;
    round_to_grid(values + first, {.scale = scales.scales[group], .offset = scales.offsets[group]}, range, levels + first);
  }
}

void pack_levels(GgmlType type, const std::int8_t* levels, std::uint8_t* block) {
  const int bias = -level_range(type).lowest;
  switch (type) {
    case GgmlType::kQ4_0: pack_nibbles<kSmallBlock / 2>(levels, bias, block + 2); break;
    case GgmlType::kQ5_0: pack_five_bits(levels, bias, block + 2); break;
    case GgmlType::kQ5_1: pack_five_bits(levels, bias, block + 4); break;
    case GgmlType::kQ4_K: pack_k_nibbles(levels, block + kKHeaderBytes); break;
    case GgmlType::kQ5_K:
      pack_high_bits<1>(levels, bias, block + kKHeaderBytes);
      pack_k_nibbles(levels, block + kKHeaderBytes + kSmallBlock);
      break;
    case GgmlType::kQ6_K: pack_q6_levels(levels, block); break;
    default: std::memcpy(block + 2, levels, kSmallBlock);  // Q8_0
  }
}

}  // namespace rhea::ops
