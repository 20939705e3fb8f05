// Matrix products: factors in any floating dtype, sums always in fp32 (fp64 for fp64).
//
// On a CPU, fp32 and bf16 run on the task queue (cpu/matmul/), and no result depends on the number of threads.
// The rest goes to ATen, after widening to fp32 on a CPU: at::mm in 16 bits is many times slower there, and rounds its sums.
#pragma once

#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

#include <span>

namespace rhea::ops {
namespace cpu {
class MatmulRegion;  // cpu/matmul/region.h
}  // namespace cpu

// left [m, r] right [r, n], added to a matmul before it is rounded: what LoRA adds. Both have the dtype of the first operand.
struct LowRankTerm {
  at::Tensor left = {}, right = {};
};

// a b + term, or a b^T + term. Of a weight, the second is forward and the first is backward.
struct Matmul {
  at::Tensor a;
  Weight b;
  bool transposed = false;
  LowRankTerm term = {};  // may be undefined

  std::int64_t columns() const { return transposed ? b.rows() : b.columns(); }
  double flops() const;
};

// Tells whether enqueue() takes these matmuls, for a result of `dtype`.
bool can_enqueue(std::span<const Matmul> matmuls, at::ScalarType dtype);

// Adds the tasks that write the sum of the matmuls to `result`, which has contiguous rows.
void enqueue(cpu::MatmulRegion& region, std::span<const Matmul> matmuls, const at::Tensor& result);

// a [m, k] times b [k, n], with any strides, rounded once to `dtype`. b is first rounded to a's dtype. A low-rank product of
// a's dtype is added before rounding; on a GPU, after it.
at::Tensor multiply(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype, const LowRankTerm* term = nullptr);

// sums [m, n] += a b; sums are contiguous, and fp32 (fp64 for fp64 factors) or the bf16 gradient of a weight.
void multiply_add(const at::Tensor& sums, const at::Tensor& a, const at::Tensor& b);

// The dtype that sums over `dtype` are kept in.
at::ScalarType sum_dtype(at::ScalarType dtype);

// Returns bf16 for a weight that is trained in bf16, and otherwise the dtype of sums over `compute_dtype`. FSDP's bf16 copies of
// fp32 weights have fp32 gradients.
at::ScalarType gradient_dtype(const at::Tensor& weight, at::ScalarType compute_dtype = at::kFloat);

}  // namespace rhea::ops
