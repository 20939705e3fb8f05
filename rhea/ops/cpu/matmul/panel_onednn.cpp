#include "rhea/ops/cpu/matmul/matrix_view.h"
#include "rhea/ops/cpu/matmul/panel_kernels.h"

#include <ATen/native/CPUBlas.h>
#include <c10/util/ScopeExit.h>

#include <algorithm>
#include <array>
#include <bit>
#include <type_traits>

namespace rhea::ops::cpu {
namespace {

// libtorch may hand fp32 to MKL, whose sums depend on the shape. So its calls are the same for any tiling.
template <class T>
constexpr std::int64_t kRowsPerCall = std::is_same_v<T, float> ? kOneDnnFloatRows : 128;

// Returns a multiple of 64, or else the largest power of two, up to `left`. So few sizes occur: oneDNN compiles and keeps a
// kernel for each, and the number of tokens changes with every step.
std::int64_t next_onednn_size(std::int64_t left) {
  constexpr std::int64_t kMultiple = 64;
  if (left >= kMultiple) {
    return left / kMultiple * kMultiple;
  }
  return static_cast<std::int64_t>(std::bit_floor(static_cast<std::uint64_t>(left)));
}

struct OneDnnSums {
  float* data;
  std::int64_t stride, rows, columns;
  bool has_values;

  template <class T>
  void add(const T* a, std::int64_t a_stride, const T* panel, std::int64_t depth) {
    at::native::cpublas::brgemm(rows, columns, depth, a_stride, columns, stride, has_values, a, panel, data);
    has_values = true;
  }

  template <class T>
  void add(const PanelProduct<T>& product, std::int64_t first_row) {
    const T* a = product.a + (first_row * product.stride);
    const std::int64_t paired = std::is_same_v<T, float> ? product.depth : product.depth / 2 * 2;
    for (std::int64_t first = 0; first < paired; first += next_onednn_size(paired - first)) {
      add(a + first, product.stride, product.panel + (first * columns), next_onednn_size(paired - first));
    }
    if (paired < product.depth) {  // bf16 is multiplied in pairs
      std::array<T, 2 * kRowsPerCall<T>> pairs{};
      for (std::int64_t row = 0; row < rows; ++row) {
        pairs[2 * row] = a[(row * product.stride) + paired];
      }
      add(pairs.data(), 2, product.panel + (paired * columns), 2);
    }
  }
};

template <class T>
void multiply_rows_onednn(const PanelTask<T>& task, std::int64_t first, std::int64_t rows) {
  alignas(64) std::array<float, kRowsPerCall<T> * kOneDnnColumns> unrounded;
  OneDnnSums sums{unrounded.data(), task.width, rows, task.width, task.initial != nullptr};
  if (!task.rounds_to_bfloat16) {
    sums.data = static_cast<float*>(task.result) + (first * task.result_stride);
    sums.stride = task.result_stride;
  }
  for (std::int64_t row = 0; task.initial != nullptr && task.initial != task.result && row < rows; ++row) {
    std::copy_n(task.initial + ((first + row) * task.initial_stride), task.width, sums.data + (row * sums.stride));
  }
  sums.add(task.product, first);
  sums.add(task.term, first);
  for (std::int64_t row = 0; task.rounds_to_bfloat16 && row < rows; ++row) {
    round_to_bfloat16(sums.data + (row * sums.stride), task.width,
                      static_cast<at::BFloat16*>(task.result) + ((first + row) * task.result_stride));
  }
}

}  // namespace

template <class T>
void multiply_panel_onednn(const PanelTask<T>& task) {
  const auto release_amx = c10::make_scope_exit([] { at::native::cpublas::brgemm_release(); });
  for (std::int64_t row = 0; row < task.rows;) {
    const std::int64_t rows = std::min(kRowsPerCall<T>, next_onednn_size(task.rows - row));
    multiply_rows_onednn(task, row, rows);
    row += rows;
  }
}

template void multiply_panel_onednn(const PanelTask<float>&);
template void multiply_panel_onednn(const PanelTask<at::BFloat16>&);

}  // namespace rhea::ops::cpu
