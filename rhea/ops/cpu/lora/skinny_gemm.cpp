#include "rhea/ops/cpu/lora/skinny_gemm.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/lora/skinny_kernels.h"
#include "rhea/ops/cpu/self_check/checked_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>
#include <array>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kMaxShortSide = 2 * kSkinnyPanel;
constexpr std::int64_t kMinLongSide = 128;
constexpr std::int64_t kSkinnyRowBytes = kSkinnyPanel * sizeof(float);

bool is_skinny_with(const at::Tensor& large, std::int64_t short_side) {
  return short_side > 0 && short_side <= kMaxShortSide && large.size(0) >= kMinLongSide && large.size(1) >= kMinLongSide &&
         has_unit_stride(large);
}

// Returns the columns of factor from `first` on as fp32 [rows, kSkinnyPanel], padded with zeros.
PackedOperand pack_short_side(MatmulRegion& region, const MatrixView& factor, std::int64_t first) {
  constexpr std::int64_t kRowsPerTask = 256;
  const int phase = region.ready(factor);
  if (factor.type == GgmlType::kF32 && !factor.is_transposed && factor.columns == kSkinnyPanel &&
      factor.stride == kSkinnyRowBytes) {
    return {factor.at<std::byte>(0, 0), phase};
  }
  std::byte* panel = region.allocate(factor.rows * kSkinnyRowBytes);
  const auto pack = [=](std::int64_t task, int /*worker*/) {
    const std::int64_t row = task * kRowsPerTask;
    const MatrixBlock block{row, std::min(kRowsPerTask, factor.rows - row), first,
                            std::min(kSkinnyPanel, factor.columns - first)};
    auto* out = reinterpret_cast<float*>(panel + (row * kSkinnyRowBytes));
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

// Writes sums [block.rows, kSkinnyPanel] to a block of the result.
void store_skinny_block(float* sums, const MatrixBlock& block, const MatrixView& result) {
  const MatrixView from{
      .data = reinterpret_cast<std::uint8_t*>(sums), .stride = kSkinnyRowBytes, .is_transposed = result.is_transposed};
  const MatrixBlock all{0, block.rows, 0, block.columns};
  const MatrixBlock stored = result.is_transposed ? all.transposed() : all;
  if (result.type == GgmlType::kF32) {
    copy_block(from, stored, result.at<float>(block.row, block.column), result.stride_in<float>());
    return;
  }
  std::array<float, kSkinnyBlock * kSkinnyPanel> ordered;
  copy_block(from, stored, ordered.data(), stored.columns);
  auto* to = result.at<at::BFloat16>(block.row, block.column);
  for (std::int64_t row = 0; row < stored.rows; ++row) {
    round_to_bfloat16(ordered.data() + (row * stored.columns), stored.columns, to + (row * result.stride_in<at::BFloat16>()));
  }
}

// Writes one panel of the result's columns, from `column` on.
void add_skinny_panel(MatmulRegion& region, const MatrixView& large, const MatrixView& factor, std::int64_t column,
                      const MatrixView& result) {
  const PackedOperand panel = pack_short_side(region, factor, column);
  const auto multiply = large.type == GgmlType::kF32 ? multiply_skinny_block<float> : multiply_skinny_block<at::BFloat16>;
  const bool has_few_blocks = !large.is_transposed && large.rows < kSkinnyBlock * num_workers();
  const std::int64_t step = has_few_blocks ? kSkinnyBlock / 2 : kSkinnyBlock;
  const int phase = std::max(panel.ready, region.ready(large));
  region.add(
      phase, at::divup(large.rows, step), large.rows * large.columns * kPackingWork, [=](std::int64_t task, int /*worker*/) {
        const std::int64_t row = task * step;
        const MatrixBlock block{row, std::min(step, large.rows - row), column, std::min(kSkinnyPanel, result.columns - column)};
        alignas(64) std::array<float, kSkinnyBlock * kSkinnyPanel> sums;
        multiply(large, block, reinterpret_cast<const float*>(panel.data), sums.data());
        store_skinny_block(sums.data(), block, result);
      });
  region.set_written(result, phase);
}

}  // namespace

bool is_skinny(const at::Tensor& a, const at::Tensor& b, bool transposed) {
  if (!has_kernels_for(a) || b.scalar_type() != a.scalar_type() ||
      (a.scalar_type() == at::kBFloat16 && uses_bfloat16_instructions())) {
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
