#include "rhea/ops/cpu/matmul/packing.h"

#include "rhea/ops/cpu/matmul/block_packers.h"
#include "rhea/ops/cpu/matmul/quantize_rows.h"
#include "rhea/ops/cpu/pack_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>
#include <array>
#include <bit>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kUsualBlockWords = 128;  // in int16, a block of ggml's K types
constexpr std::int64_t kStagedRows = 32;        // a transposed matrix is read in whole cache lines and whole groups of ggml

std::int64_t values_per_word(MatmulFormat format) {
  if (format == MatmulFormat::kFloat32) {
    return 1;
  }
  return format == MatmulFormat::kInt8 ? 4 : 2;
}

InnerPart inner_part(MatmulFormat format, std::int64_t first, std::int64_t depth) {
  InnerPart part{.format = format, .first = first, .depth = depth, .words = at::divup(depth, values_per_word(format))};
  if (!part.is_integer()) {
    part.block_words = part.words;
    part.all_words = part.words + 1;  // what the kernels read past a narrow panel
    return part;
  }
  part.words = at::divup(part.words, kLineWords) * kLineWords;
  part.block_words = part.words % kUsualBlockWords == 0 ? kUsualBlockWords : even_part(part.words, kMaxBlockWords, kLineWords);
  part.all_words = part.words + (at::divup(part.words, part.block_words) * (format == MatmulFormat::kInt8 ? 2 : 1));
  return part;
}

// Points `block` at fp32 values of x that are padded with zeros to `depth`, in `staged` unless x has them so.
void stage_values(const MatrixView& x, const MatrixBlock& from, std::int64_t depth, float* staged, RowsToQuantize& block) {
  if (x.type == GgmlType::kF32 && !x.is_transposed && from.columns == depth) {
    block.values = x.at<float>(from.row, from.column);
    block.stride = x.stride_in<float>();
    return;
  }
  block.values = staged;
  block.stride = depth + kLineWords;
  copy_block(x, from, staged, block.stride);
  for (std::int64_t row = 0; from.columns < depth && row < from.rows; ++row) {
    std::fill(staged + (row * block.stride) + from.columns, staged + (row * block.stride) + depth, 0.0F);
  }
}

void pack_integer_rows(const InnerPart& part, const MatrixView& x, const MatrixBlock& rows, RowsToQuantize block) {
  alignas(64) std::array<float, kStagedRows * ((4 * kMaxBlockWords) + kLineWords)> staged;
  const std::int64_t per_word = values_per_word(part.format);
  const std::int64_t blocks = at::divup(part.words, part.block_words);
  const std::int64_t step = x.is_transposed ? kStagedRows : kStagedRows / 4;
  Word* const out = block.out;
  for (std::int64_t row = 0; row < rows.rows; row += step) {
    for (std::int64_t i = 0; i < blocks; ++i) {
      const std::int64_t word = i * part.block_words;
      block.rows = std::min(step, rows.rows - row);
      block.words = std::min(part.block_words, part.words - word);
      block.out = out + (row * block.out_stride) + word;
      block.scale = part.words + i - word;
      block.start = block.scale + blocks;
      const std::int64_t count = std::min(per_word * block.words, part.depth - (per_word * word));
      const MatrixBlock from{rows.row + row, block.rows, part.first + (per_word * word), count};
      stage_values(x, from, per_word * block.words, staged.data(), block);
      quantize_rows(part.format, block);
    }
  }
}

// The columns are packed as rows, and their words transposed.
void pack_integer_panel(const InnerPart& part, const MatrixView& b, std::int64_t column, std::int64_t columns, Word* out) {
  constexpr std::int64_t kStride = 1024 + (3 * kLineWords);
  TORCH_INTERNAL_ASSERT(part.all_words <= kStride);
  alignas(64) std::array<Word, kStagedRows * kStride> staged;
  for (std::int64_t i = 0; i < columns; i += kStagedRows) {
    const std::int64_t count = std::min(kStagedRows, columns - i);
    pack_integer_rows(part, b.transposed(), {column + i, count},
                      {.out = staged.data(), .out_stride = kStride, .is_weight = true});
    pack_kernels<float>().floats_of_columns(reinterpret_cast<const float*>(staged.data()), kStride, part.all_words, count,
                                            reinterpret_cast<float*>(out + i), kPanelColumns);
  }
}

}  // namespace

std::int64_t even_part(std::int64_t size, std::int64_t limit, std::int64_t multiple) {
  return at::divup(at::divup(size, multiple), at::divup(size, limit)) * multiple;
}

std::vector<InnerPart> split_inner_dimension(const GemmKernel& kernel, std::int64_t inner) {
  const std::int64_t per_word = values_per_word(kernel.format);
  const std::int64_t block = kUsualBlockWords * per_word;
  const std::int64_t depth = even_part(inner, kernel.part_words * per_word, inner % block == 0 ? block : 64);
  std::vector<InnerPart> parts;
  std::int64_t offset = 0;
  for (std::int64_t first = 0; first < inner; first += depth) {
    parts.push_back(inner_part(kernel.format, first, std::min(depth, inner - first)));
    parts.back().panel_offset = offset;
    offset += parts.back().panel_words();
  }
  return parts;
}

// Rows that lie a large power of two apart share a few sets of the cache, which matters if several panels read them.
std::int64_t packed_row_bytes(const InnerPart& part, const MatrixView& a, std::int64_t result_columns) {
  constexpr std::int64_t kCollidingStride = 2048;
  const bool is_stored = part.format == MatmulFormat::kFloat32 ? a.type == GgmlType::kF32
                                                               : part.format == MatmulFormat::kBFloat16 && part.depth % 2 == 0;
  if (is_stored && !a.is_transposed && (a.stride % kCollidingStride != 0 || result_columns <= 4 * kPanelColumns)) {
    return 0;
  }
  // The depth of a transposed matrix changes with every step, and oneDNN compiles a kernel for each stride.
  const auto lines = static_cast<std::uint64_t>(at::divup(part.is_integer() ? part.all_words : part.words, kLineWords));
  return static_cast<std::int64_t>(((a.is_transposed ? std::bit_ceil(lines) : lines) | 1U) * kLineWords * sizeof(Word));
}

void pack_rows(const InnerPart& part, const MatrixView& a, const MatrixBlock& rows, std::byte* out, std::int64_t row_bytes) {
  const MatrixBlock block{rows.row, rows.rows, part.first, part.depth};
  const std::int64_t stride = row_bytes / std::int64_t{sizeof(Word)};
  if (part.is_integer()) {
    pack_integer_rows(part, a, block, {.out = reinterpret_cast<Word*>(out), .out_stride = stride});
  } else if (part.format == MatmulFormat::kFloat32) {
    copy_block(a, block, reinterpret_cast<float*>(out), stride);
  } else {
    copy_rows_in_pairs(a, block, reinterpret_cast<at::BFloat16*>(out), 2 * stride);
  }
}

void pack_panel(const InnerPart& part, const MatrixView& b, std::int64_t column, std::int64_t columns, bool rounds, Word* out) {
  if (part.is_integer()) {
    if (part.format == MatmulFormat::kInt8 || !pack_quantized_blocks(part, b, column, columns, out)) {
      pack_integer_panel(part, b, column, columns, out);
    }
    return;
  }
  const MatrixBlock block{part.first, part.depth, column, columns};
  if (part.format == MatmulFormat::kBFloat16) {
    copy_block_in_pairs(b, block, reinterpret_cast<at::BFloat16*>(out));
  } else {
    (rounds ? copy_rounded_block : copy_block)(b, block, reinterpret_cast<float*>(out), columns);
  }
  std::fill_n(out + (part.words * columns), kPanelColumns - columns, 0);  // a stale subnormal number would be slow
}

std::int64_t term_bytes(const MatrixView& left, std::int64_t rows) {
  const std::int64_t widened = left.type == GgmlType::kF32 ? 0 : at::divup(rows * left.columns, kLineWords) * kLineWords;
  return (inner_part(MatmulFormat::kFloat32, 0, left.columns).panel_words() + widened) * std::int64_t{sizeof(Word)};
}

PanelProduct pack_term(const MatrixView& left, const MatrixView& right, const MatrixBlock& tile, float scale, void* buffer) {
  const std::int64_t rank = left.columns;
  const InnerPart part = inner_part(MatmulFormat::kFloat32, 0, rank);
  const bool widens = left.type != GgmlType::kF32;
  auto* panel = static_cast<float*>(buffer);
  pack_panel(part, right, tile.column, tile.columns, /*rounds=*/false, reinterpret_cast<Word*>(panel));
  if (scale != 1) {
#pragma omp simd
    for (std::int64_t i = 0; i < rank * tile.columns; ++i) {
      panel[i] *= scale;
    }
  }
  float* rows = widens ? panel + part.panel_words() : left.at<float>(tile.row, 0);
  if (widens) {
    copy_block(left, {tile.row, tile.rows, 0, rank}, rows, rank);
  }
  const std::int64_t row_bytes = rank * std::int64_t{sizeof(float)};
  return {reinterpret_cast<std::byte*>(rows), row_bytes, reinterpret_cast<Word*>(panel), tile.columns, rank, rank};
}

}  // namespace rhea::ops::cpu
