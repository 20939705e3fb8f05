// The register tiles of panel_gemm.h. T is float or at::BFloat16.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

inline constexpr std::int64_t kPanelColumns = 64;
inline constexpr std::int64_t kPanelRowMultiple = 12;  // of every tile's height

// a [rows, depth] times a panel [depth, width], packed as in pack_kernels.h.
template <class T>
struct PanelProduct {
  const T* a = nullptr;
  std::int64_t stride = 0;
  const T* panel = nullptr;
  std::int64_t depth = 0;
};

// Memory that is packed next: `count` runs of `bytes`, `stride` bytes apart.
struct Lookahead {
  const char* first = nullptr;
  std::int64_t count = 0;
  std::int64_t bytes = 0;
  std::int64_t stride = 0;
};

// result = initial + product + term, each [rows, width], for a width of at most kPanelColumns.
template <class T>
struct PanelTask {
  std::int64_t rows = 0;
  std::int64_t width = 0;
  PanelProduct<T> product = {};
  PanelProduct<T> term = {};
  const float* initial = nullptr;  // null: zeros
  std::int64_t initial_stride = 0;
  void* result = nullptr;
  std::int64_t result_stride = 0;
  bool rounds_to_bfloat16 = false;  // else the result is fp32
  Lookahead lookahead = {};         // prefetched meanwhile
};

template <class T>
void multiply_panel(const PanelTask<T>& task);

}  // namespace rhea::ops::cpu
