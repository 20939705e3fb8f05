// Brings the operands of a matmul into the layout of microkernel.h, converting or dequantizing them on the way.
#pragma once

#include "rhea/ops/cpu/matmul/matrix_view.h"
#include "rhea/ops/cpu/matmul/microkernel.h"

#include <span>
#include <vector>

namespace rhea::ops::cpu {

// A range of the inner dimension, which is packed and multiplied at one time.
struct InnerPart {
  MatmulFormat format = MatmulFormat::kFloat32;
  std::int64_t first = 0;
  std::int64_t depth = 0;
  std::int64_t words = 0;  // that hold the values of a row or column
  std::int64_t block_words = 0;
  std::int64_t all_words = 0;     // with scales and starting sums
  std::int64_t panel_offset = 0;  // in words, after the panels of the earlier parts

  [[nodiscard]] bool is_integer() const { return format == MatmulFormat::kInt16 || format == MatmulFormat::kInt8; }
  [[nodiscard]] std::int64_t panel_words() const { return all_words * kPanelColumns; }
  [[nodiscard]] std::int64_t panel_width(std::int64_t columns) const { return is_integer() ? kPanelColumns : columns; }
};

// Returns the length of the fewest equal parts of `size` that are multiples of `multiple` and at most `limit`.
std::int64_t even_part(std::int64_t size, std::int64_t limit, std::int64_t multiple);

// The parts depend on nothing but the length of the inner dimension, and in an integer format not even on the CPU.
std::vector<InnerPart> split_inner_dimension(const GemmKernel& kernel, std::int64_t inner);

// Returns the size of one panel over all parts.
inline std::int64_t panel_words(std::span<const InnerPart> parts) {
  return parts.back().panel_offset + parts.back().panel_words();
}

// Returns the bytes from one packed row of `a` to the next, or 0 if the kernel reads them in place.
std::int64_t packed_row_bytes(const InnerPart& part, const MatrixView& a, std::int64_t result_columns);

void pack_rows(const InnerPart& part, const MatrixView& a, const MatrixBlock& rows, std::byte* out, std::int64_t row_bytes);

// Packs at most kPanelColumns columns of b. With `rounds`, fp32 holds values that are rounded to bf16.
void pack_panel(const InnerPart& part, const MatrixView& b, std::int64_t column, std::int64_t columns, bool rounds, Word* out);

// Returns the size of the buffer that pack_term() needs for a tile of so many rows, in whole cache lines.
std::int64_t term_bytes(const MatrixView& left, std::int64_t rows);

// Returns a tile of `scale` left right in fp32, packed into `buffer`, which begins a cache line. `left` is contiguous.
PanelProduct pack_term(const MatrixView& left, const MatrixView& right, const MatrixBlock& tile, float scale, void* buffer);

}  // namespace rhea::ops::cpu
