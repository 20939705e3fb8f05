#include "rhea/ops/quantization/block_format.h"

#include "rhea/core/error.h"

#include <c10/util/Half.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>

namespace rhea::ops {
namespace {

constexpr std::int64_t kSmallBlock = 32, kLargeBlock = 256;
constexpr std::int64_t kKHeaderBytes = 16;  // of Q4_K and Q5_K: two fp16 numbers, and eight scales and offsets of six bits
constexpr std::int64_t kQ6ScalesAt = 192, kQ6FactorAt = 208;

// The second level of a K-quant: each group's scale is a small integer times the block's fp16 factor.
int scale_level(float scale, float factor, int lowest, int highest) {
  const float level = factor == 0 ? 0 : std::nearbyint(scale / factor);
  return static_cast<int>(std::fmin(std::fmax(level, static_cast<float>(lowest)), static_cast<float>(highest)));
}

void store_k_scales(std::span<Grid> grids, std::uint8_t* block) {
  constexpr int kGroups = 8, kHighest = 63;
  const float scale_factor = write_half(std::ranges::max(grids, {}, &Grid::scale).scale / kHighest, block);
  const float offset_factor = write_half(-std::ranges::min(grids, {}, &Grid::offset).offset / kHighest, block + 2);
  std::uint8_t* packed = block + 4;
  for (int group = 0; group < kGroups; ++group) {
    const int scale = scale_level(grids[group].scale, scale_factor, 0, kHighest);
    const int offset = scale_level(-grids[group].offset, offset_factor, 0, kHighest);
    grids[group].scale = scale_factor * static_cast<float>(scale);
    grids[group].offset = -offset_factor * static_cast<float>(offset);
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

void store_q6_scales(std::span<Grid> grids, std::uint8_t* block) {
  const float extreme = std::ranges::max(grids, {}, [](Grid grid) { return std::abs(grid.scale); }).scale;
  const float factor = write_half(extreme / -128, block + kQ6FactorAt);
  for (std::size_t group = 0; group < grids.size(); ++group) {
    const int scale = scale_level(grids[group].scale, factor, -128, 127);
    grids[group].scale = factor * static_cast<float>(scale);
    block[kQ6ScalesAt + group] = static_cast<std::uint8_t>(scale);
  }
}

void store_scales(GgmlType type, std::span<Grid> grids, std::uint8_t* block) {
  if (type == GgmlType::kQ4_K || type == GgmlType::kQ5_K) {
    store_k_scales(grids, block);
  } else if (type == GgmlType::kQ6_K) {
    store_q6_scales(grids, block);
  } else {
    grids[0].scale = write_half(grids[0].scale, block);
  }
  if (type == GgmlType::kQ5_1) {
    grids[0].offset = write_half(grids[0].offset, block + 2);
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
  constexpr std::uint64_t kGathersLowestBits = 0x0102040810204080;  // of eight bytes, in the highest byte of the product
  std::array<std::uint8_t, kSmallBlock> fifth = {};
  for (std::int64_t i = 0; i < kSmallBlock; ++i) {
    fifth[i] = static_cast<std::uint8_t>(levels[i] + bias) >> 4;
  }
  for (const std::uint64_t eight : std::bit_cast<std::array<std::uint64_t, 4>>(fifth)) {
    *to++ = static_cast<std::uint8_t>(eight * kGathersLowestBits >> 56U);
  }
  pack_nibbles<kSmallBlock / 2>(levels, bias, to);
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
  for (std::int64_t i = 0; i < kLargeBlock; i += 2 * kSmallBlock) {
    pack_nibbles<kSmallBlock>(levels + i, 0, to + i / 2);
  }
}

void pack_q6_levels(const std::int8_t* levels, std::uint8_t* block) {
  constexpr std::int64_t kHalf = kLargeBlock / 2;
  for (std::int64_t first = 0; first < kLargeBlock; first += kHalf) {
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

void fit_scales(GgmlType type, const float* values, const float* importance, std::span<Grid> grids, std::uint8_t* blocks) {
  const LevelRange range = level_range(type);
  const GgmlBlock block = ggml_block(type);
  cpu::search_grids(values, importance, range, grids);
  const std::int64_t groups = block.elements / range.group_size;
  for (std::int64_t first = 0; first < std::ssize(grids); first += groups, blocks += block.bytes) {
    store_scales(type, grids.subspan(first, groups), blocks);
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
