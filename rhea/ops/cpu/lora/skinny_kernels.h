// Kernels of the skinny matmuls (skinny_gemm.h). The short side is one panel of kSkinnyPanel fp32 values.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

inline constexpr std::int64_t kSkinnyPanel = 16;
inline constexpr std::int64_t kSkinnyBlock = 48;  // rows of the result that one call writes, at most

// A part of the large operand. T is float or at::BFloat16.
template <class T>
struct MatrixPart {
  const T* data = nullptr;
  std::int64_t rows = 0;
  std::int64_t columns = 0;
  std::int64_t stride = 0;
};

// sums [kSkinnyBlock, kSkinnyPanel] = x panel, for at most kSkinnyBlock rows of x and panel [x.columns, kSkinnyPanel].
void multiply_by_panel(const MatrixPart<float>& x, const float* panel, float* sums);
void multiply_by_panel(const MatrixPart<at::BFloat16>& x, const float* panel, float* sums);

// sums [kSkinnyBlock, kSkinnyPanel] = x^T panel, for at most kSkinnyBlock columns of x and panel [x.rows, kSkinnyPanel].
void multiply_transposed_by_panel(const MatrixPart<float>& x, const float* panel, float* sums);
void multiply_transposed_by_panel(const MatrixPart<at::BFloat16>& x, const float* panel, float* sums);

// Sums [x.columns] = the sum of x's rows, each times its weight. The weights lie `step` apart, and the columns are a
// multiple of kSummedColumns.
inline constexpr std::int64_t kSummedColumns = 32;
void sum_weighted_rows(const MatrixPart<float>& x, const float* weights, std::int64_t step, float* sums);

}  // namespace rhea::ops::cpu
