#include "rhea/ops/quantize.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/quantization/block_format.h"
#include "rhea/ops/stochastic_rounding.h"

#include <ATen/ops/empty.h>

#include <c10/util/Half.h>
#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <vector>

namespace rhea::ops {
namespace {

constexpr int kBlock = 32;
constexpr std::int64_t kValuesAtOnce = 4096;

float inverse(float scale) {
  return scale == 0 ? 0 : 1 / scale;
}

// Each writes a block's scale and gives its levels.
void round_q8_0(const float* from, float extreme, std::uint8_t* block, std::int8_t* levels) {
  const float scale = std::abs(extreme) / 127, factor = inverse(scale);
  write_half(scale, block);
  for (int i = 0; i < kBlock; ++i) {
    levels[i] = static_cast<std::int8_t>(std::round(from[i] * factor));
  }
}

// The number with the largest magnitude becomes -8 exactly.
void round_q4_0(const float* __restrict from, float extreme, std::uint8_t* block, std::int8_t* __restrict levels) {
  const float scale = extreme / -8, factor = inverse(scale);
  write_half(scale, block);
  for (int i = 0; i < kBlock; ++i) {
    const float scaled = from[i] * factor;  // rounded before the sum, as in the package
    levels[i] =
        static_cast<std::int8_t>(std::clamp<std::int16_t>(static_cast<std::int16_t>(static_cast<int>(scaled + 8.5F)), 0, 15) - 8);
  }
}

// These two types are rounded as llama.cpp does, without a search.
void round_blocks(GgmlType type, std::span<const float> values, std::uint8_t* to, std::int8_t* levels) {
  const std::int64_t bytes = ggml_block(type).bytes;
  std::vector<float> extremes(values.size() / kBlock);
  cpu::find_extremes(values.data(), extremes);
  const auto round_block = type == GgmlType::kQ8_0 ? round_q8_0 : round_q4_0;
  for (std::int64_t i = 0; i < std::ssize(extremes); ++i) {
    round_block(&values[i * kBlock], extremes[i], to + (i * bytes), levels + (i * kBlock));
  }
}

void search_blocks(GgmlType type, std::span<const float> values, std::uint8_t* to, std::int8_t* levels) {
  const LevelRange range = level_range(type);
  std::vector<Grid> grids(values.size() / range.group_size);
  fit_scales(type, values.data(), nullptr, grids, to);
  cpu::round_to_grids(values.data(), grids, range, levels);
}

bool has_plain_scales(GgmlType type) {
  return type == GgmlType::kQ8_0 || type == GgmlType::kQ4_0;
}

// Takes the scales that rounding to nearest would, which for a plain type are those that the values came from.
void draw_levels(GgmlType type, std::span<const float> values, std::uint8_t* to, std::int8_t* levels) {
  const LevelRange range = level_range(type);
  std::vector<Grid> grids(values.size() / range.group_size);
  if (has_plain_scales(type)) {
    round_blocks(type, values, to, levels);
    for (std::int64_t i = 0; i < std::ssize(grids); ++i) {
      c10::Half scale;
      std::memcpy(&scale.x, to + (i * ggml_block(type).bytes), sizeof scale.x);
      grids[i].scale = scale;
    }
  } else {
    fit_scales(type, values.data(), nullptr, grids, to);
  }
  for (std::int64_t i = 0; i < std::ssize(values); ++i) {
    const Grid grid = grids[i / range.group_size];
    const float level = std::floor(((values[i] - grid.offset) * inverse(grid.scale)) + rounding_offset(values[i]));
    levels[i] = static_cast<std::int8_t>(
        std::fmin(std::fmax(level, static_cast<float>(range.lowest)), static_cast<float>(range.highest)));
  }
}

using FindLevels = void (*)(GgmlType type, std::span<const float> values, std::uint8_t* to, std::int8_t* levels);

void quantize_blocks(GgmlType type, FindLevels find_levels, std::span<const float> values, std::uint8_t* to) {
  const GgmlBlock block = ggml_block(type);
  std::array<std::int8_t, kValuesAtOnce> levels = {};
  for (std::int64_t first = 0; first < std::ssize(values); first += kValuesAtOnce) {
    const std::int64_t count = std::min(kValuesAtOnce, std::ssize(values) - first);
    find_levels(type, values.subspan(first, count), to, levels.data());
    for (std::int64_t i = 0; i < count; i += block.elements, to += block.bytes) {
      pack_levels(type, &levels[i], to);
    }
  }
}

at::Tensor as_bytes(const at::Tensor& rows) {
  return rows.contiguous().view(at::kByte);
}

at::Tensor quantize_rows(const at::Tensor& rows, GgmlType type, FindLevels find_levels) {
  const GgmlBlock block = ggml_block(type);
  if (!can_quantize(type) || rows.size(1) % block.elements != 0) {
    fail("rows of {} numbers cannot be written as {}", rows.size(1), block.name);
  }
  const at::Tensor values = rows.to(at::kFloat).contiguous();
  const at::Tensor result =
      at::empty({rows.size(0), rows.size(1) / block.elements * block.bytes}, rows.options().dtype(at::kByte));
  const float* from = values.const_data_ptr<float>();
  auto* to = result.mutable_data_ptr<std::uint8_t>();
  cpu::run_ranges(values.numel() / block.elements, 1024, [&](std::int64_t begin, std::int64_t end) {
    quantize_blocks(type, find_levels, {from + begin * block.elements, from + end * block.elements}, to + begin * block.bytes);
  });
  return result;
}

}  // namespace

at::Tensor quantize(const at::Tensor& rows, GgmlType type) {
  switch (type) {
    case GgmlType::kF32: return as_bytes(rows.to(at::kFloat));
    case GgmlType::kF16: return as_bytes(rows.to(at::kHalf));
    case GgmlType::kBF16: return as_bytes(rows.to(at::kBFloat16));
    default: break;
  }
  return quantize_rows(rows, type, has_plain_scales(type) ? round_blocks : search_blocks);
}

at::Tensor quantize_stochastically(const at::Tensor& rows, GgmlType type) {
  return quantize_rows(rows, type, draw_levels);
}

}  // namespace rhea::ops
