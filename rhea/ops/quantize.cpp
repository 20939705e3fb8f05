#include "rhea/ops/quantize.h"

#include "rhea/core/error.h"
#include "rhea/ops/quantization/block_format.h"

#include <ATen/Parallel.h>
#include <ATen/ops/empty.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea::ops {
namespace {

constexpr int kBlock = 32;

float inverse(float scale) {
  return scale == 0 ? 0 : 1 / scale;
}

// Returns the first number of a block that has the largest magnitude.
float extreme_of(const float* from) {
  std::array<float, 4> above = {};  // in lanes, which the compiler vectorizes
  std::array<float, 4> below = {};
  std::array<float, 4> sums = {};  // the maxima would hide a NaN
#pragma GCC unroll 8
  for (int i = 0; i < kBlock; i += 4) {
    for (int lane = 0; lane < 4; ++lane) {
      above[lane] = std::max(above[lane], from[i + lane]);
      below[lane] = std::max(below[lane], -from[i + lane]);
      sums[lane] += from[i + lane];
    }
  }
  if (const float sum = sums[0] + sums[1] + sums[2] + sums[3]; std::isnan(sum)) {
    return sum;
  }
  const float positive = std::ranges::max(above);
  const float negative = std::ranges::max(below);
  if (positive != negative) {  // a search would mispredict a branch in every block
    return std::copysign(std::max(positive, negative), positive - negative);
  }
  return *std::find_if(from, from + kBlock - 1, [positive](float x) { return !(std::abs(x) < positive); });
}

// Each writes a block's scale and gives its levels.
void round_q8_0(const float* from, std::uint8_t* block, std::int8_t* levels) {
  const float scale = std::abs(extreme_of(from)) / 127, factor = inverse(scale);
  write_half(scale, block);
  for (int i = 0; i < kBlock; ++i) {
    levels[i] = static_cast<std::int8_t>(std::round(from[i] * factor));
  }
}

// The number with the largest magnitude becomes -8 exactly.
void round_q4_0(const float* __restrict from, std::uint8_t* block, std::int8_t* __restrict levels) {
  const float scale = extreme_of(from) / -8, factor = inverse(scale);
  write_half(scale, block);
  for (int i = 0; i < kBlock; ++i) {
    const float scaled = from[i] * factor;  // rounded before the sum, as in the package
    levels[i] =
        static_cast<std::int8_t>(std::clamp<std::int16_t>(static_cast<std::int16_t>(static_cast<int>(scaled + 8.5F)), 0, 15) - 8);
  }
}

void quantize_blocks(GgmlType type, const float* from, std::int64_t count, std::uint8_t* to) {
  const GgmlBlock block = ggml_block(type);
  std::array<float, kMaxBlockSize> importance = {};
  importance.fill(1);
  std::array<std::int8_t, kMaxBlockSize> levels = {};
  for (std::int64_t i = 0; i < count; ++i, from += block.elements, to += block.bytes) {
    if (type == GgmlType::kQ8_0) {
      round_q8_0(from, to, levels.data());
    } else if (type == GgmlType::kQ4_0) {
      round_q4_0(from, to, levels.data());
    } else {
      nearest_levels(type, from, fit_scales(type, from, importance.data(), to), levels.data());
    }
    pack_levels(type, levels.data(), to);
  }
}

at::Tensor as_bytes(const at::Tensor& rows) {
  return rows.contiguous().view(at::kByte);
}

}  // namespace

at::Tensor quantize(const at::Tensor& rows, GgmlType type) {
  switch (type) {
    case GgmlType::kF32: return as_bytes(rows.to(at::kFloat));
    case GgmlType::kF16: return as_bytes(rows.to(at::kHalf));
    case GgmlType::kBF16: return as_bytes(rows.to(at::kBFloat16));
    default: break;
  }
  const GgmlBlock block = ggml_block(type);
  if (!can_quantize(type) || rows.size(1) % block.elements != 0) {
    fail("rows of {} numbers cannot be written as {}", rows.size(1), block.name);
  }
  const at::Tensor values = rows.to(at::kFloat).contiguous();
  const at::Tensor result =
      at::empty({rows.size(0), rows.size(1) / block.elements * block.bytes}, rows.options().dtype(at::kByte));
  const float* from = values.const_data_ptr<float>();
  auto* to = result.mutable_data_ptr<std::uint8_t>();
  at::parallel_for(0, values.numel() / block.elements, 1024, [&](std::int64_t begin, std::int64_t end) {
    quantize_blocks(type, from + begin * block.elements, end - begin, to + begin * block.bytes);
  });
  return result;
}

}  // namespace rhea::ops
