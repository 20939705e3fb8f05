// One pass over memory each: the element-wise and row-wise ops, in fp32 registers whatever the tensors hold. No tensors here:
// the kernels are compiled once per instruction set and picked when they run.
#pragma once

#include <c10/util/BFloat16.h>

#include <cstdint>

namespace rhea::ops::cpu {

// Of the clamped gate (experts/gated.h).
inline constexpr float kGateLimit = 7.0F;
inline constexpr float kGateGain = 1.702F;

// T is float or at::BFloat16.
template <class T>
struct RowwiseKernels {
  // y = silu(gate) * up over n elements.
  void (*swiglu)(std::int64_t n, const T* gate, const T* up, T* y);
  void (*swiglu_backward)(std::int64_t n, const T* grad, const T* gate, const T* up, T* grad_gate, T* grad_up);

  // The same for the clamped gate.
  void (*clamped_swiglu)(std::int64_t n, const T* gate, const T* up, T* y);
  void (*clamped_swiglu_backward)(std::int64_t n, const T* grad, const T* gate, const T* up, T* grad_gate, T* grad_up);

  // y = 0.5 x (1 + tanh(sqrt(2 / pi) (x + 0.044715 x^3))) over n elements.
  void (*gelu_tanh)(std::int64_t n, const T* x, T* y);
  void (*gelu_tanh_backward)(std::int64_t n, const T* grad, const T* x, T* grad_x);

  // y = (x - mean) / sqrt(variance + eps) * weight + bias for contiguous rows of dim elements.
  void (*layer_norm)(std::int64_t rows, std::int64_t dim, const T* x, const float* weight, const float* bias, float eps, T* y);
  // Adds to grad_weight and grad_bias [dim].
  void (*layer_norm_backward)(std::int64_t rows, std::int64_t dim, const T* grad, const T* x, const float* weight, float eps,
                              T* grad_x, float* grad_weight, float* grad_bias);

  // y = x / sqrt(mean(x^2) + eps) * weight for rows of dim elements, x's rows row_stride apart, y's contiguous.
  void (*rms_norm)(std::int64_t rows, std::int64_t dim, const T* x, std::int64_t row_stride, const float* weight, float eps,
                   T* y);
  // Adds to grad_weight [dim].
  void (*rms_norm_backward)(std::int64_t rows, std::int64_t dim, const T* grad, const T* x, std::int64_t row_stride,
                            const float* weight, float eps, T* grad_x, float* grad_weight);

  // One token: rotates the pairs among the first `rotated` elements of `heads` rows of head_dim elements, and copies the others;
  // y's rows are contiguous. cos, sin [rotated / 2]; direction -1 rotates back.
  using RotateToken = void (*)(std::int64_t heads, std::int64_t head_dim, std::int64_t rotated, const T* x,
                               std::int64_t head_stride, const float* cos, const float* sin, float direction, T* y);
  RotateToken rotate_neighbours, rotate_halves;

  // Cross entropy of each row of logits [rows, vocab] against labels, into losses [rows]. With `gradient` the rows become
  // softmax - onehot(label), as T side by side at the beginning of each row's own vocab * 4 bytes.
  void (*softmax_cross_entropy)(std::int64_t rows, std::int64_t vocab, float* logits, const std::int64_t* labels, bool gradient,
                                float* losses);
};

// Those for the best instruction set that this processor has.
template <class T>
const RowwiseKernels<T>& rowwise_kernels();

}  // namespace rhea::ops::cpu
