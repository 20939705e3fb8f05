#include "rhea/ops/cpu/matmul/matrix_view.h"
#include "rhea/ops/cpu/matmul/panel_kernels.h"

#if defined(__x86_64__)
#include <immintrin.h>

#include <algorithm>

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): an attribute
#define RHEA_AVX2 __attribute__((target("avx2,fma")))

namespace rhea::ops::cpu {
namespace {

// The accumulators of 6 rows and 16 columns. Rows beyond the last repeat it, and columns beyond the last are not used.
class Avx2Tile {
 public:
  static constexpr std::int64_t kRows = 6;
  static constexpr std::int64_t kColumns = 16;

  RHEA_AVX2 [[gnu::always_inline]] Avx2Tile() {
#pragma GCC unroll 12
    for (__m256& sum : sums_) {
      sum = _mm256_setzero_ps();
    }
  }

  RHEA_AVX2 [[gnu::always_inline]] void add(const PanelProduct<float>& product, const MatrixBlock& tile, std::int64_t width) {
    const float* rows[kRows];
#pragma GCC unroll 6
    for (std::int64_t r = 0; r < kRows; ++r) {
      rows[r] = product.a + ((tile.row + (r < tile.rows ? r : tile.rows - 1)) * product.stride);
    }
    const float* panel = product.panel + tile.column;
    // Each of the first three tiles of these rows prefetches two of the next rows.
    const float* next = rows[0] + ((kRows + (tile.column / kColumns % 3 * 2)) * product.stride);
    std::int64_t k = 0;
    for (; k + kCacheLine <= product.depth; k += kCacheLine) {
      __builtin_prefetch(next + k);
      __builtin_prefetch(next + product.stride + k);
#pragma GCC unroll 16
      for (std::int64_t i = 0; i < kCacheLine; ++i, panel += width) {
        __builtin_prefetch(panel + (kStepsAhead * width));
        add_step(rows, k + i, panel);
      }
    }
    for (; k < product.depth; ++k, panel += width) {
      add_step(rows, k, panel);
    }
  }

  RHEA_AVX2 [[gnu::always_inline]] void store(float* to, std::int64_t stride, bool accumulate) const {
#pragma GCC unroll 12
    for (std::int64_t i = 0; i < 2 * kRows; ++i) {
      float* at = to + (i / 2 * stride) + (i % 2 * 8);
      _mm256_storeu_ps(at, accumulate ? _mm256_add_ps(sums_[i], _mm256_loadu_ps(at)) : sums_[i]);
    }
  }

 private:
  static constexpr std::int64_t kCacheLine = 16;  // in floats
  static constexpr std::int64_t kStepsAhead = 8;  // the panel comes from the L2 cache

  RHEA_AVX2 [[gnu::always_inline]] void add_step(const float* const (&rows)[kRows], std::int64_t k, const float* panel) {
    const __m256 low = _mm256_loadu_ps(panel);
    const __m256 high = _mm256_loadu_ps(panel + 8);
#pragma GCC unroll 6
    for (std::int64_t r = 0; r < kRows; ++r) {
      const __m256 left = _mm256_set1_ps(rows[r][k]);
      sums_[2 * r] = _mm256_fmadd_ps(left, low, sums_[2 * r]);
      sums_[(2 * r) + 1] = _mm256_fmadd_ps(left, high, sums_[(2 * r) + 1]);
    }
  }

  __m256 sums_[2 * kRows];
};

// Writes or adds whole register tiles to `sums`. Adding at the end keeps the rounding error of a long inner dimension small.
RHEA_AVX2 void multiply_rows_avx2(const PanelTask<float>& task, std::int64_t row, float* sums, std::int64_t stride,
                                  Prefetcher& prefetcher) {
  for (std::int64_t column = 0; column < task.width; column += Avx2Tile::kColumns) {
    const MatrixBlock block{row, task.rows - row, column, Avx2Tile::kColumns};
    prefetcher.advance();
    for (std::int64_t r = 0; r < Avx2Tile::kRows; ++r) {
      __builtin_prefetch(sums + (r * stride) + column);
    }
    Avx2Tile tile;
    if (task.width == kPanelColumns) {  // a constant saves an instruction per step
      tile.add(task.product, block, kPanelColumns);
    } else {
      tile.add(task.product, block, task.width);
    }
    if (task.term.depth > 0) {
      tile.add(task.term, block, task.width);
    }
    tile.store(sums + column, stride, task.initial != nullptr);
  }
}

// Goes through a buffer, for partial tiles and for rounding.
void multiply_buffered_rows_avx2(const PanelTask<float>& task, std::int64_t row, Prefetcher& prefetcher) {
  alignas(64) float sums[Avx2Tile::kRows * kPanelColumns] = {};
  const std::int64_t rows = std::min(Avx2Tile::kRows, task.rows - row);
  for (std::int64_t r = 0; task.initial != nullptr && r < rows; ++r) {
    std::copy_n(task.initial + ((row + r) * task.initial_stride), task.width, sums + (r * kPanelColumns));
  }
  for (std::int64_t r = 0; task.rounds_to_bfloat16 && r < rows; ++r) {
    const at::BFloat16* result = static_cast<at::BFloat16*>(task.result) + ((row + r) * task.result_stride);
    __builtin_prefetch(result);
    __builtin_prefetch(result + task.width - 1);
  }
  multiply_rows_avx2(task, row, sums, kPanelColumns, prefetcher);
  for (std::int64_t r = 0; r < rows; ++r) {
    const std::int64_t offset = (row + r) * task.result_stride;
    if (task.rounds_to_bfloat16) {
      round_to_bfloat16(sums + (r * kPanelColumns), task.width, static_cast<at::BFloat16*>(task.result) + offset);
    } else {
      std::copy_n(sums + (r * kPanelColumns), task.width, static_cast<float*>(task.result) + offset);
    }
  }
}

}  // namespace

void multiply_panel_avx2(const PanelTask<float>& task) {
  const bool is_in_place = !task.rounds_to_bfloat16 && (task.initial == nullptr || task.initial == task.result);
  Prefetcher prefetcher(task.lookahead, 1 + (task.rows * task.width / (Avx2Tile::kRows * Avx2Tile::kColumns)));
  for (std::int64_t row = 0; row < task.rows; row += Avx2Tile::kRows) {
    if (is_in_place && task.width % Avx2Tile::kColumns == 0 && row + Avx2Tile::kRows <= task.rows) {
      multiply_rows_avx2(task, row, static_cast<float*>(task.result) + (row * task.result_stride), task.result_stride,
                         prefetcher);
    } else {
      multiply_buffered_rows_avx2(task, row, prefetcher);
    }
  }
}

}  // namespace rhea::ops::cpu
#endif
