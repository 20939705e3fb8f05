// What the int16 and int8 tile kernels share. Both add the low-rank term in fp32, with the first part of the inner dimension, and
// store its right factor after that part's panel.
#pragma once

#include "rhea/ops/cpu/int16_kernels.h"
#include "rhea/ops/cpu/matmul/tiled_gemm.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace rhea::ops::cpu {

inline std::int64_t term_rank(const GemmPart& part) {
  return part.first == 0 ? part.operands.left.columns : 0;
}

// Writes these columns of the right factor to out [rank, width], padded with zeros.
inline void pack_term(const GemmPart& part, std::int64_t column, std::int64_t columns, std::int64_t width, std::byte* out) {
  if (const std::int64_t rank = term_rank(part); rank > 0) {
    auto* right = reinterpret_cast<float*>(out);
    std::fill_n(right, rank * width, 0.0F);
    copy_block(part.operands.right, {0, rank, column, columns}, right, width);
  }
}

// `row` counts from the step's first. The panel's integers and scales take `offset` bytes.
inline TileTerm tile_term(const GemmPart& part, const TileStep& step, std::int64_t row, std::int64_t offset) {
  const std::int64_t rank = term_rank(part);
  return {.left = part.operands.left.at<float>(step.tile.row, 0) + (row * rank),
          .right = reinterpret_cast<const float*>(step.packed_panel + offset),
          .rank = rank};
}

inline TileTarget tile_target(const TileStep& step, std::int64_t row, std::int64_t max_rows) {
  return {.data = static_cast<float*>(step.result) + (row * step.result_stride),
          .stride = step.result_stride,
          .rows = std::min(max_rows, step.tile.rows - row),
          .columns = step.tile.columns,
          .accumulate = step.initial != nullptr};
}

}  // namespace rhea::ops::cpu
