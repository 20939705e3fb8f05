// Products of activations with the matrix W [out, in] of a layer, as forward and backward need them. A frozen weight is converted
// or dequantized a panel at a time, unless it has a PanelCache.
#pragma once

#include "rhea/ops/cpu/matmul/region.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/weight.h"

namespace rhea::ops {

// Matmuls that share one parallel region on a CPU. A result has its values only after run(), but may be an operand of the same
// group before. What the task queue does not take, as on a GPU, is computed at once.
class MatmulGroup {
 public:
  // Returns the sum of one or more matmuls in `dtype`.
  at::Tensor sum(std::span<const Matmul> matmuls, at::ScalarType dtype);
  at::Tensor multiply(const Matmul& matmul, at::ScalarType dtype) { return sum({&matmul, 1}, dtype); }

  // Writes the sum to `result`, which has contiguous rows.
  void sum_into(const at::Tensor& result, std::span<const Matmul> matmuls);

  // Returns scale x for a matrix x, contiguous and in `dtype`.
  at::Tensor scaled(const at::Tensor& x, double scale, at::ScalarType dtype);

  void run();

 private:
  cpu::MatmulRegion region_;
  bool has_tasks_ = false;
};

// x [m, in] W^T + term, rounded once to `dtype`: [m, out].
at::Tensor multiply_by_transposed(const at::Tensor& x, const Weight& weight, at::ScalarType dtype,
                                  const LowRankTerm* term = nullptr);

// y [m, out] W + term, rounded once to `dtype`: [m, in].
at::Tensor multiply_by(const at::Tensor& y, const Weight& weight, at::ScalarType dtype, const LowRankTerm* term = nullptr);

}  // namespace rhea::ops
