// The microkernels of float_tiles.h. T is float or at::BFloat16.
#pragma once

#include "rhea/ops/cpu/matmul/lookahead.h"

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

inline constexpr std::int64_t kPanelColumns = 64;
inline constexpr std::int64_t kPanelRowMultiple = 12;  // of every tile's height
inline constexpr std::int64_t kOneDnnColumns = 128;
inline constexpr std::int64_t kOneDnnFloatRows = 64;

// a [rows, depth] times a panel [depth, width], packed as in pack_kernels.h.
template <class T>
struct PanelProduct {
  const T* a = nullptr;
  std::int64_t stride = 0;
  const T* panel = nullptr;
  std::int64_t depth = 0;
};

// result = initial + product + term, each [rows, width], for a width of at most kPanelColumns, or kOneDnnColumns.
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

// Needs AVX512-BF16, which it also rounds with.
template <class T>
void multiply_panel(const PanelTask<T>& task);

// Needs AVX2. It may read as much of a panel's memory as a width of kPanelColumns would take.
void multiply_panel_avx2(const PanelTask<float>& task);

// Calls oneDNN's microkernel, which libtorch exports and which uses AMX. In fp32 it runs on any CPU.
template <class T>
void multiply_panel_onednn(const PanelTask<T>& task);

}  // namespace rhea::ops::cpu
