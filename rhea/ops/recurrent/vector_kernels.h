// The vectorized fp32 primitives of the recurrent ops. They run on the calling thread, on data that fits in the L1 or L2 cache.
#pragma once

#include <cstdint>

namespace rhea::ops::cpu {

// A matrix with contiguous rows.
struct Rows {
  float* data = nullptr;
  std::int64_t stride = 0;
  float* operator[](std::int64_t row) const { return data + row * stride; }
};

// The left operand of a matmul, which may be transposed.
struct LeftOperand {
  const float* data = nullptr;
  std::int64_t row_stride = 0, column_stride = 1;
};

struct MatmulSize {
  std::int64_t m = 0, n = 0, k = 0;
};

struct VectorKernels {
  void (*add_matmul)(MatmulSize size, LeftOperand a, Rows b, Rows c);             // c [m, n] += a [m, k] b [k, n]
  void (*scale)(std::int64_t n, float factor, const float* x, float* y);          // y = factor x
  void (*add_scaled)(std::int64_t n, float factor, const float* x, float* y);     // y += factor x
  void (*add_product)(std::int64_t n, const float* a, const float* b, float* y);  // y += a b
  float (*dot)(std::int64_t n, const float* a, const float* b);                   // sum of a b
  void (*silu)(std::int64_t n, float* x);                                         // x = silu(x)
  void (*silu_backward)(std::int64_t n, const float* grad, float* x);             // x = grad silu'(x)
};

// Returns the kernels for this CPU's instruction set.
const VectorKernels& vector_kernels();

}  // namespace rhea::ops::cpu
