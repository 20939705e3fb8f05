#include "rhea/ops/cpu/lora/skinny_gemm.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/lora/skinny_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>
#include <array>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kMaxShortSide = 2 * kSkinnyPanel;
constexpr std::int64_t kMinLongSide = 128;

bool is_skinny_with(const at::Tensor& large, std::int64_t short_side) {
  return short_side > 0 && short_side <= kMaxShortSide && large.size(0) >= kMinLongSide && large.size(1) >= kMinLongSide &&
         has_unit_stride(large);
}

// Returns the columns of factor from `first` on as fp32 [rows, kSkinnyPanel], padded with zeros.
PackedOperand pack_short_side(MatmulRegion& region, const MatrixView& factor, std::int64_t first) {
  constexpr std::int64_t kRowsPerTask = 256;
  constexpr std::int64_t kRowBytes = kSkinnyPanel * sizeof(float);
  const int phase = region.ready(factor);
  if (factor.type == GgmlType::kF32 && !factor.is_transposed && factor.columns == kSkinnyPanel && factor.stride == kRowBytes) {
    return {factor.at<std::byte>(0, 0), phase};
  }
  std::byte* panel = region.allocate(factor.rows * kRowBytes);
  const auto pack = [=](std::int64_t task, int /*worker*/) {
    const std::int64_t row = task * kRowsPerTask;
    const MatrixBlock block{row, std::min(kRowsPerTask, factor.rows - row), first,
                            std::min(kSkinnyPanel, factor.columns - first)};
    auto* out = reinterpret_cast<float*>(panel + (row * kRowBytes));
    if (block.columns < kSkinnyPanel) {
      std::fill_n(out, block.rows * kSkinnyPanel, 0.0F);
    }
    copy_block(factor, block, out, kSkinnyPanel);
  };
  region.add(phase, at::divup(factor.rows, kRowsPerTask), factor.rows * kSkinnyPanel * kPackingWork, pack);
  return {panel, phase + 1};
}

template <class T>
void multiply_skinny_block(const MatrixView& large, const MatrixBlock& block, const float* panel, float* sums) {
  const T* data = large.at<T>(block.row, 0);
  if (large.is_transposed) {
    multiply_transposed_by_panel(MatrixPart<T>{data, large.columns, block.rows, large.stride_in<T>()}, panel, sums);
  } else {
    multiply_by_panel(MatrixPart<T>{data, block.rows, large.columns, large.stride_in<T>()}, panel, sums);
  }
}

template <class T>
void store_skinny_block(const float* sums, const MatrixBlock& block, const MatrixView& result) {
  T* to = result.at<T>(block.row, block.column);
  const std::int64_t row_stride = result.is_transposed ? 1 : result.stride_in<T>();
  const std::int64_t column_stride = result.is_transposed ? result.stride_in<T>() : 1;
  for (std::int64_t column = 0; column < block.columns; ++column) {
    for (std::int64_t row = 0; row < block.rows; ++row) {
      to[(row * row_stride) + (column * column_stride)] = static_cast<T>(sums[(row * kSkinnyPanel) + column]);
    }
  }
}

// Writes one panel of the result's columns, from `column` on.
void add_skinny_panel(MatmulRegion& region, const MatrixView& large, const MatrixView& factor, std::int64_t column,
                      const MatrixView& result) {
  const PackedOperand panel = pack_short_side(region, factor, column);
  const auto multiply = large.type == GgmlType::kF32 ? multiply_skinny_block<float> : multiply_skinny_block<at::BFloat16>;
  const auto store = result.type == GgmlType::kF32 ? store_skinny_block<float> : store_skinny_block<at::BFloat16>;
  const bool has_few_blocks = !large.is_transposed && large.rows < kSkinnyBlock * num_workers();
  const std::int64_t step = has_few_blocks ? kSkinnyBlock / 2 : kSkinnyBlock;
  const int phase = std::max(panel.ready, region.ready(large));
  region.add(
      phase, at::divup(large.rows, step), large.rows * large.columns * kPackingWork, [=](std::int64_t task, int /*worker*/) {
        const std::int64_t row = task * step;
        const MatrixBlock block{row, std::min(step, large.rows - row), column, std::min(kSkinnyPanel, result.columns - column)};
        alignas(64) std::array<float, kSkinnyBlock * kSkinnyPanel> sums;
        multiply(large, block, reinterpret_cast<const float*>(panel.data), sums.data());
        store(sums.data(), block, result);
      });
  region.set_written(result, phase);
}

}  // namespace

bool is_skinny(const at::Tensor& a, const at::Tensor& b, bool transposed) {
  if (!has_kernels_for(a) || b.scalar_type() != a.scalar_type() || (a.scalar_type() == at::kBFloat16 && multiplies_bfloat16())) {
    return false;
  }
  return is_skinny_with(a, b.size(transposed ? 0 : 1)) || is_skinny_with(b, a.size(0));
}

void add_skinny_gemm(MatmulRegion& region, const MatrixView& a, const MatrixView& b, const MatrixView& result) {
  const bool is_right = b.columns <= kMaxShortSide;
  const MatrixView large = is_right ? a : b.transposed();
  const MatrixView factor = is_right ? b : a.transposed();
  for (std::int64_t column = 0; column < factor.columns; column += kSkinnyPanel) {
    add_skinny_panel(region, large, factor, column, is_right ? result : result.transposed());
  }
}

}  // namespace rhea::ops::cpu
