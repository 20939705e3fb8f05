#include "rhea/ops/cpu/lora/narrow_gemm.h"

#include "rhea/ops/cpu/lora/skinny_kernels.h"
#include "rhea/ops/cpu/weight_kernels.h"

#include <ATen/Parallel.h>

#include <algorithm>

namespace rhea::ops::cpu {
namespace {

constexpr std::int64_t kMaxNarrowSide = 4;

// a b^T for a few rows of b.
void add_dot_products(MatmulRegion& region, int phase, const MatrixView& a, const MatrixView& b, const MatrixView& result) {
  constexpr std::int64_t kRowsPerTask = 48;
  region.add(phase, at::divup(a.rows, kRowsPerTask), a.rows * a.columns * kMaxNarrowSide, [=](std::int64_t task, int /*worker*/) {
    const std::int64_t row = task * kRowsPerTask;
    weight_kernels(GgmlType::kF32)
        .multiply({b.data, b.stride, b.rows}, 0, b.columns, a.at<float>(row, 0), a.stride_in<float>(),
                  std::min(kRowsPerTask, a.rows - row), result.at<float>(row, 0), result.stride_in<float>());
  });
}

// a b for a few rows of a.
void add_weighted_sums(MatmulRegion& region, int phase, const MatrixView& a, const MatrixView& b, const MatrixView& result) {
  constexpr std::int64_t kColumnsPerTask = 8 * kSummedColumns;
  const std::int64_t step = a.is_transposed ? a.stride_in<float>() : 1;
  const auto sum_columns = [=](std::int64_t task, int /*worker*/) {
    const std::int64_t column = task * kColumnsPerTask;
    const MatrixPart<float> part{b.at<float>(0, column), b.rows, std::min(kColumnsPerTask, b.columns - column),
                                 b.stride_in<float>()};
    for (std::int64_t row = 0; row < a.rows; ++row) {
      sum_weighted_rows(part, a.at<float>(row, 0), step, result.at<float>(row, column));
    }
  };
  region.add(phase, at::divup(b.columns, kColumnsPerTask), b.rows * b.columns * kMaxNarrowSide, sum_columns);
}

}  // namespace

bool is_narrow(const Matmul& matmul) {
  const at::Tensor& a = matmul.a;
  const at::Tensor& b = matmul.b.tensor;
  const bool has_whole_rows = b.stride(1) == 1 && b.size(1) % kSummedColumns == 0;
  if (a.scalar_type() != at::kFloat || b.scalar_type() != at::kFloat || !has_whole_rows) {
    return false;
  }
  // Rows of a that are tokens must not choose the kernel, so a few rows count only if they are stored as columns.
  return matmul.transposed ? b.size(0) <= kMaxNarrowSide && a.stride(1) == 1 : a.size(0) <= kMaxNarrowSide && a.stride(0) == 1;
}

void add_narrow_gemm(MatmulRegion& region, const MatrixView& a, const MatrixView& b, const MatrixView& result) {
  const int phase = std::max(region.ready(a), region.ready(b));
  (b.is_transposed ? add_dot_products : add_weighted_sums)(region, phase, a, b, result);
  region.set_written(result, phase);
}

}  // namespace rhea::ops::cpu
