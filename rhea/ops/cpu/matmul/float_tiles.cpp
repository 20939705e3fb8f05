#include "rhea/ops/cpu/matmul/float_tiles.h"

#include <algorithm>
#include <bit>
#include <type_traits>
#include <vector>

namespace rhea::ops::cpu {
namespace {

template <class T>
bool is_read_in_place(const MatrixView& x) {
  return !x.is_transposed && x.type == (std::is_same_v<T, float> ? GgmlType::kF32 : GgmlType::kBF16);
}

// Takes few values, since oneDNN compiles a kernel for each. A power of two would put all rows into the same cache sets.
std::int64_t packed_row_stride(const GemmPart& part) {
  return static_cast<std::int64_t>(std::bit_ceil(static_cast<std::uint64_t>(std::max<std::int64_t>(64, part.depth)))) + 32;
}

// The last part adds the low-rank term.
std::int64_t rank_of_last_part(const GemmPart& part) {
  return part.first + part.depth == part.operands.a.columns ? part.operands.left.columns : 0;
}

template <class T>
void pack_float_panel(const GemmPart& part, const MatrixView& x, const MatrixBlock& block, T* out) {
  if constexpr (std::is_same_v<T, at::BFloat16>) {
    copy_block_in_pairs(x, block, out);
  } else if (part.operands.a.type == GgmlType::kBF16) {
    copy_rounded_block(x, block, out, block.columns);
  } else {
    copy_block(x, block, out, block.columns);
  }
}

}  // namespace

template <class T>
std::int64_t FloatTiles<T>::part_depth(std::int64_t inner) const {
  return even_part(inner, max_depth_, 64);
}

template <class T>
std::int64_t FloatTiles<T>::row_bytes(const GemmPart& part) const {
  return is_read_in_place<T>(part.operands.a) ? 0 : packed_row_stride(part) * std::int64_t{sizeof(T)};
}

template <class T>
std::int64_t FloatTiles<T>::panel_bytes(const GemmPart& part) const {
  return (panel_size(part.depth) + panel_size(rank_of_last_part(part))) * std::int64_t{sizeof(T)};
}

template <class T>
void FloatTiles<T>::pack_rows(const GemmPart& part, std::int64_t row, std::int64_t rows, std::byte* out) const {
  const MatrixBlock block{row, rows, part.first, part.depth};
  if constexpr (std::is_same_v<T, float>) {
    copy_block(part.operands.a, block, reinterpret_cast<T*>(out), packed_row_stride(part));
  } else {
    copy_transposed_block(part.operands.a, block, reinterpret_cast<T*>(out), packed_row_stride(part));
  }
}

template <class T>
void FloatTiles<T>::pack_panel(const GemmPart& part, std::int64_t column, std::int64_t columns, std::byte* out) const {
  T* panel = reinterpret_cast<T*>(out);
  pack_float_panel(part, part.operands.b, {part.first, part.depth, column, columns}, panel);
  if (const std::int64_t rank = rank_of_last_part(part); rank > 0) {
    pack_float_panel(part, part.operands.right, {0, rank, column, columns}, panel + panel_size(part.depth));
  }
}

template <class T>
void FloatTiles<T>::multiply(const GemmPart& part, const TileStep& step) const {
  const MatrixView& a = part.operands.a;
  const MatrixView& left = part.operands.left;
  const T* panel = reinterpret_cast<const T*>(step.packed_panel);
  PanelTask<T> task{.rows = step.tile.rows,
                    .width = step.tile.columns,
                    .product = {reinterpret_cast<const T*>(step.packed_rows), packed_row_stride(part), panel, part.depth},
                    .initial = step.initial,
                    .initial_stride = step.initial_stride,
                    .result = step.result,
                    .result_stride = step.result_stride,
                    .rounds_to_bfloat16 = step.rounds_to_bfloat16,
                    .lookahead = step.lookahead};
  if (is_read_in_place<T>(a)) {
    task.product.a = a.at<T>(step.tile.row, part.first);
    task.product.stride = a.stride_in<T>();
  }
  const std::int64_t rank = rank_of_last_part(part);
  if (rank > 0) {
    task.term = {left.at<T>(step.tile.row, 0), rank, panel + panel_size(part.depth), rank};
  }
  std::vector<float> widened;
  if constexpr (std::is_same_v<T, float>) {
    if (rank > 0 && !is_read_in_place<T>(left)) {
      widened.resize(task.rows * rank);
      copy_block(left, {step.tile.row, task.rows, 0, rank}, widened.data(), rank);
      task.term.a = widened.data();
    }
  }
  microkernel_(task);
}

template class FloatTiles<float>;
template class FloatTiles<at::BFloat16>;

// Each depth lets a panel and the source of the next one fit the L2 cache.
const TileKernel& onednn_tiles(at::ScalarType dtype) {
  static const FloatTiles<float> floats(multiply_panel_onednn<float>,
                                        {kPanelColumns, kOneDnnFloatRows, kOneDnnFloatRows, /*may_narrow=*/false}, 1024);
  static const FloatTiles<at::BFloat16> bfloat16s(multiply_panel_onednn<at::BFloat16>, {kOneDnnColumns, 32, 32}, 1024);
  if (dtype == at::kFloat) {
    return floats;
  }
  return bfloat16s;
}

#if defined(__x86_64__)
const TileKernel& avx512_tiles(at::ScalarType dtype) {
  constexpr TileShape kShape{kPanelColumns, kPanelRowMultiple, 2 * kPanelRowMultiple};
  static const FloatTiles<float> floats(multiply_panel<float>, kShape, 1024);
  static const FloatTiles<at::BFloat16> bfloat16s(multiply_panel<at::BFloat16>, kShape, 2048);
  if (dtype == at::kFloat) {
    return floats;
  }
  return bfloat16s;
}

const TileKernel& avx2_tiles() {
  static const FloatTiles<float> floats(multiply_panel_avx2, {kPanelColumns, 6, 18}, 512);
  return floats;
}
#endif

}  // namespace rhea::ops::cpu
