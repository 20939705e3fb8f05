#include "rhea/ops/cpu/matmul/panel_kernels.h"

#if defined(__x86_64__)
#include <immintrin.h>

#include <algorithm>
#include <bit>
#include <cstring>

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): an attribute
#define RHEA_AVX512 __attribute__((target("avx512f,avx512bw,avx512vl,avx512bf16")))

namespace rhea::ops::cpu {
namespace {

constexpr int kLanes = 16;
constexpr std::int64_t kStepsPerPrefetch = 32;

// A step multiplies 32 bits of a row of a: one float or a pair of bf16.
template <class T>
constexpr std::int64_t kPerStep = sizeof(std::uint32_t) / sizeof(T);

// The sums of kRows rows and kVectors * 16 columns. Rows beyond the last repeat it.
template <class T, int kVectors>
class Tile {
 public:
  static constexpr int kRows = kVectors == 1 ? 12 : 6;

  RHEA_AVX512 [[gnu::always_inline]] Tile(const PanelTask<T>& task, std::int64_t first_row)
      : task_(task),
        first_row_(first_row),
        last_(std::min<std::int64_t>(kRows, task.rows - first_row) - 1),
        last_mask_(0xFFFF >> ((kVectors * kLanes) - task.width)) {
#pragma GCC unroll 24
    for (int i = 0; i < kSums; ++i) {
      sums_[i] = _mm512_setzero_ps();
    }
  }

  RHEA_AVX512 [[gnu::always_inline]] void load() {
#pragma GCC unroll 24
    for (int i = 0; i < kSums; ++i) {
      const float* from = task_.initial + (row(i / kVectors) * task_.initial_stride) + (i % kVectors * kLanes);
      sums_[i] = _mm512_maskz_loadu_ps(mask(i % kVectors), from);
    }
  }

  RHEA_AVX512 [[gnu::always_inline]] void add(const PanelProduct<T>& product, Prefetcher& prefetcher) {
    const T* rows[kRows];
#pragma GCC unroll 12
    for (int r = 0; r < kRows; ++r) {
      rows[r] = product.a + (row(r) * product.stride);
    }
    const std::int64_t steps = product.depth / kPerStep<T>;
    const std::int64_t panel_stride = task_.width * kPerStep<T>;
    const T* panel = product.panel;
    for (std::int64_t step = 0; step < steps;) {
      prefetcher.advance();
      const std::int64_t end = std::min(steps, step + kStepsPerPrefetch);
      for (; step < end; ++step, panel += panel_stride) {
        add_step<sizeof(float)>(rows, step * kPerStep<T>, panel);
      }
    }
    if (product.depth % kPerStep<T> != 0) {
      add_step<sizeof(T)>(rows, product.depth - 1, panel);
    }
  }

  RHEA_AVX512 [[gnu::always_inline]] void store() const {
#pragma GCC unroll 24
    for (int i = 0; i < kSums; ++i) {
      const std::int64_t at = (row(i / kVectors) * task_.result_stride) + (i % kVectors * kLanes);
      if (task_.rounds_to_bfloat16) {
        _mm256_mask_storeu_epi16(static_cast<at::BFloat16*>(task_.result) + at, mask(i % kVectors),
                                 reinterpret_cast<__m256i>(_mm512_cvtneps_pbh(sums_[i])));
      } else {
        _mm512_mask_storeu_ps(static_cast<float*>(task_.result) + at, mask(i % kVectors), sums_[i]);
      }
    }
  }

 private:
  static constexpr int kSums = kRows * kVectors;

  [[nodiscard]] std::int64_t row(int r) const { return first_row_ + std::min<std::int64_t>(r, last_); }
  [[nodiscard]] __mmask16 mask(int vector) const { return vector == kVectors - 1 ? last_mask_ : 0xFFFF; }

  // Reads kBytes of each row, so that the last of an odd number of bf16 is paired with zero.
  template <std::size_t kBytes>
  RHEA_AVX512 [[gnu::always_inline]] void add_step(const T* const (&rows)[kRows], std::int64_t column, const T* panel) {
    __m512 right[kVectors];
#pragma GCC unroll 4
    for (int v = 0; v < kVectors; ++v) {
      right[v] = _mm512_maskz_loadu_ps(mask(v), panel + (v * kLanes * kPerStep<T>));
    }
#pragma GCC unroll 12
    for (int r = 0; r < kRows; ++r) {
      float word = 0;
      std::memcpy(&word, rows[r] + column, kBytes);
      const __m512 left = _mm512_set1_ps(word);
#pragma GCC unroll 4
      for (int v = 0; v < kVectors; ++v) {
        __m512& sum = sums_[(r * kVectors) + v];
        if constexpr (kPerStep<T> == 1) {
          sum = _mm512_fmadd_ps(left, right[v], sum);
        } else {
          sum = _mm512_dpbf16_ps(sum, reinterpret_cast<__m512bh>(left), reinterpret_cast<__m512bh>(right[v]));
        }
      }
    }
  }

  const PanelTask<T>& task_;
  std::int64_t first_row_;
  std::int64_t last_;
  __mmask16 last_mask_;
  __m512 sums_[kSums];
};

template <class T, int kVectors>
RHEA_AVX512 void multiply_tiles(const PanelTask<T> task) {
  constexpr int kRows = Tile<T, kVectors>::kRows;
  const std::int64_t tiles = (task.rows + kRows - 1) / kRows;
  Prefetcher prefetcher(task.lookahead, tiles * (1 + (task.product.depth / kPerStep<T> / kStepsPerPrefetch)));
  for (std::int64_t row = 0; row < task.rows; row += kRows) {
    Tile<T, kVectors> tile(task, row);
    if (task.initial != nullptr) {
      tile.load();
    }
    tile.add(task.product, prefetcher);
    if (task.term.depth > 0) {
      tile.add(task.term, prefetcher);
    }
    tile.store();
  }
}

}  // namespace

template <class T>
void multiply_panel(const PanelTask<T>& task) {
  constexpr void (*kByVectors[])(PanelTask<T>) = {multiply_tiles<T, 1>, multiply_tiles<T, 2>, multiply_tiles<T, 3>,
                                                  multiply_tiles<T, 4>};
  kByVectors[(task.width - 1) / kLanes](task);
}

template void multiply_panel(const PanelTask<float>&);
template void multiply_panel(const PanelTask<at::BFloat16>&);

}  // namespace rhea::ops::cpu
#endif
