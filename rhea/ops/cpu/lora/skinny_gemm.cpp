#include "rhea/ops/cpu/lora/skinny_gemm.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/instruction_sets.h"
#include "rhea/ops/cpu/lora/skinny_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <vector>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kMaxShortSide = 2 * kSkinnyPanel;
constexpr std::int64_t kMinLongSide = 128;
constexpr std::int64_t kValuesPerThread = 1 << 16;  // of the large operand: less work is not worth waking a thread

bool is_skinny_on_the_right(const at::Tensor& large, const at::Tensor& factor) {
  return factor.size(1) > 0 && factor.size(1) <= kMaxShortSide && large.size(0) >= kMinLongSide &&
         large.size(1) >= kMinLongSide && (large.stride(0) == 1 || large.stride(1) == 1);
}

// Returns the columns of factor from `first` on as fp32 [rows, kSkinnyPanel], padded with zeros.
template <class T>
std::vector<float> pack_short_side(const at::Tensor& factor, std::int64_t first) {
  const auto from = factor.accessor<const T, 2>();
  const std::int64_t width = std::min(kSkinnyPanel, from.size(1) - first);
  std::vector<float> panel(static_cast<std::size_t>(from.size(0) * kSkinnyPanel));
  for (std::int64_t row = 0; row < from.size(0); ++row) {
    for (std::int64_t column = 0; column < width; ++column) {
      panel[(row * kSkinnyPanel) + column] = from[row][first + column];
    }
  }
  return panel;
}

// Multiplies the rows of `large` from `first` on, at most kSkinnyBlock of them.
template <class T>
void multiply_block(const at::Tensor& large, std::int64_t first, const float* panel, float* sums) {
  const T* data = large.const_data_ptr<T>() + (first * large.stride(0));
  const std::int64_t count = std::min(kSkinnyBlock, large.size(0) - first);
  if (large.stride(1) == 1) {
    multiply_by_panel(MatrixPart<T>{data, count, large.size(1), large.stride(0)}, panel, sums);
  } else {
    multiply_transposed_by_panel(MatrixPart<T>{data, large.size(1), count, large.stride(1)}, panel, sums);
  }
}

template <class T>
void store_block(const float* sums, std::int64_t first_row, std::int64_t first_column, const at::Tensor& result) {
  auto to = result.accessor<T, 2>();
  const std::int64_t rows = std::min(kSkinnyBlock, to.size(0) - first_row);
  const std::int64_t columns = std::min(kSkinnyPanel, to.size(1) - first_column);
  for (std::int64_t row = 0; row < rows; ++row) {
    for (std::int64_t column = 0; column < columns; ++column) {
      to[first_row + row][first_column + column] = static_cast<T>(sums[(row * kSkinnyPanel) + column]);
    }
  }
}

// Writes one panel of the result's columns, from `first_column` on.
template <class T>
void multiply_panel(const at::Tensor& large, const at::Tensor& factor, std::int64_t first_column, const at::Tensor& result) {
  const std::vector<float> panel = pack_short_side<T>(factor, first_column);
  const std::int64_t threads = std::clamp<std::int64_t>(large.numel() / kValuesPerThread, 1, at::get_num_threads());
  std::atomic<std::int64_t> next = 0;  // balances threads that wake late
  at::parallel_for(0, threads, 1, [&](std::int64_t /*begin*/, std::int64_t /*end*/) {
    alignas(64) std::array<float, kSkinnyBlock * kSkinnyPanel> sums{};
    for (std::int64_t row = next.fetch_add(kSkinnyBlock); row < large.size(0); row = next.fetch_add(kSkinnyBlock)) {
      multiply_block<T>(large, row, panel.data(), sums.data());
      with_element_type(result.scalar_type(), [&]<class To>(To) { store_block<To>(sums.data(), row, first_column, result); });
    }
  });
}

}  // namespace

bool is_skinny(const at::Tensor& a, const at::Tensor& b) {
  if (!has_kernels_for(a) || b.scalar_type() != a.scalar_type() || (a.scalar_type() == at::kBFloat16 && multiplies_bfloat16())) {
    return false;
  }
  return is_skinny_on_the_right(a, b) || (a.size(0) <= kMaxShortSide && is_skinny_on_the_right(b.t(), a.t()));
}

void skinny_gemm(const at::Tensor& a, const at::Tensor& b, const at::Tensor& result) {
  const bool is_right = b.size(1) <= kMaxShortSide;
  const at::Tensor large = is_right ? a : b.t();
  const at::Tensor factor = is_right ? b : a.t();
  const at::Tensor target = is_right ? result : result.t();
  for (std::int64_t column = 0; column < factor.size(1); column += kSkinnyPanel) {
    with_element_type(a.scalar_type(), [&]<class T>(T) { multiply_panel<T>(large, factor, column, target); });
  }
}

}  // namespace rhea::ops::cpu
