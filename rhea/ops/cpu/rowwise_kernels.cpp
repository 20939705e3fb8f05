#undef HWY_TARGET_INCLUDE
#define HWY_TARGET_INCLUDE "rhea/ops/cpu/rowwise_kernels.cpp"
#include "rhea/ops/cpu/instruction_sets.h"

#include <hwy/foreach_target.h>

#include "rhea/ops/cpu/convert-inl.h"
#include "rhea/ops/cpu/rowwise_kernels.h"

#include <algorithm>
#include <cmath>
#include <numbers>

HWY_BEFORE_NAMESPACE();
namespace rhea::ops::cpu {
namespace HWY_NAMESPACE {

using Lanes = hn::ScalableTag<float>;
using Floats = hn::Vec<Lanes>;
constexpr std::int64_t kLanes = hn::MaxLanes(Lanes());

template <class T>
HWY_INLINE void swiglu_vector(Lanes d, const T* gate, const T* up, T* y) {
  const Floats g = load_floats(d, gate);
  store_floats(d, hn::Mul(hn::Mul(g, sigmoid(d, g)), load_floats(d, up)), y);
}

// d silu / dg = s (1 + g (1 - s)) with s = sigmoid(g).
template <class T>
HWY_INLINE void swiglu_backward_vector(Lanes d, const T* grad, const T* gate, const T* up, T* grad_gate, T* grad_up) {
  const Floats one = hn::Set(d, 1.0F), g = load_floats(d, gate), out = load_floats(d, grad), u = load_floats(d, up);
  const Floats s = sigmoid(d, g);
  const Floats slope = hn::Mul(s, hn::MulAdd(g, hn::Sub(one, s), one));
  store_floats(d, hn::Mul(hn::Mul(out, u), slope), grad_gate);
  store_floats(d, hn::Mul(out, hn::Mul(g, s)), grad_up);
}

// Keeps a NaN.
HWY_INLINE Floats clamp_above(Floats x, Floats limit) {
  return hn::IfThenElse(hn::Gt(x, limit), limit, x);
}

// Returns clamp(up) + 1.
HWY_INLINE Floats shifted_up(Lanes d, Floats up) {
  return hn::Add(hn::CopySign(clamp_above(hn::Abs(up), hn::Set(d, kGateLimit)), up), hn::Set(d, 1.0F));
}

template <class T>
HWY_INLINE void clamped_vector(Lanes d, const T* gate, const T* up, T* y) {
  const Floats g = clamp_above(load_floats(d, gate), hn::Set(d, kGateLimit));
  const Floats s = sigmoid(d, hn::Mul(g, hn::Set(d, kGateGain)));
  store_floats(d, hn::Mul(hn::Mul(g, s), shifted_up(d, load_floats(d, up))), y);
}

template <class T>
HWY_INLINE void clamped_backward_vector(Lanes d, const T* grad, const T* gate, const T* up, T* grad_gate, T* grad_up) {
  const Floats one = hn::Set(d, 1.0F), limit = hn::Set(d, kGateLimit);
  const Floats unclamped = load_floats(d, gate), out = load_floats(d, grad), u = load_floats(d, up);
  const Floats g = clamp_above(unclamped, limit), gained = hn::Mul(g, hn::Set(d, kGateGain)), s = sigmoid(d, gained);
  const Floats slope = hn::Mul(s, hn::MulAdd(gained, hn::Sub(one, s), one));
  store_floats(d, hn::IfThenZeroElse(hn::Gt(unclamped, limit), hn::Mul(hn::Mul(out, shifted_up(d, u)), slope)), grad_gate);
  store_floats(d, hn::IfThenZeroElse(hn::Gt(hn::Abs(u), limit), hn::Mul(out, hn::Mul(g, s))), grad_up);
}

template <class T, auto of_vector>
void gate_elements(std::int64_t n, const T* gate, const T* up, T* y) {
  const Lanes d;
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    of_vector(d, gate + i, up + i, y + i);
  }
  // The rest goes through the same arithmetic, so that an element's result does not depend on where the work was cut.
  T g[kLanes] = {}, u[kLanes] = {}, out[kLanes];
  std::copy(gate + i, gate + n, g);
  std::copy(up + i, up + n, u);
  of_vector(d, g, u, out);
  std::copy(out, out + (n - i), y + i);
}

template <class T, auto of_vector>
void gate_elements_backward(std::int64_t n, const T* grad, const T* gate, const T* up, T* grad_gate, T* grad_up) {
  const Lanes d;
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    of_vector(d, grad + i, gate + i, up + i, grad_gate + i, grad_up + i);
  }
  T o[kLanes] = {}, g[kLanes] = {}, u[kLanes] = {}, to_gate[kLanes], to_up[kLanes];
  std::copy(grad + i, grad + n, o);
  std::copy(gate + i, gate + n, g);
  std::copy(up + i, up + n, u);
  of_vector(d, o, g, u, to_gate, to_up);
  std::copy(to_gate, to_gate + (n - i), grad_gate + i);
  std::copy(to_up, to_up + (n - i), grad_up + i);
}

// (1 + tanh(u)) / 2 is the sigmoid of 2 u, and 2 u = kLinear x + kCubic x^3.
constexpr float kLinear = 1.59576912F;  // 2 sqrt(2 / pi)
constexpr float kCubic = kLinear * 0.044715F;

HWY_INLINE Floats gelu_gate(Lanes d, Floats x) {
  const Floats slope = hn::MulAdd(hn::Mul(x, x), hn::Set(d, kCubic), hn::Set(d, kLinear));
  return sigmoid(d, hn::Mul(x, slope));
}

template <class T>
HWY_INLINE void gelu_vector(Lanes d, const T* from, T* y) {
  const Floats x = load_floats(d, from);
  store_floats(d, hn::Mul(x, gelu_gate(d, x)), y);
}

// d (x s) / dx = s + x s (1 - s) (kLinear + 3 kCubic x^2) with s = sigmoid(2 u).
template <class T>
HWY_INLINE void gelu_backward_vector(Lanes d, const T* grad, const T* from, T* grad_x) {
  const Floats x = load_floats(d, from), s = gelu_gate(d, x);
  const Floats slope = hn::MulAdd(hn::Mul(x, x), hn::Set(d, 3 * kCubic), hn::Set(d, kLinear));
  const Floats bend = hn::Mul(hn::Mul(x, hn::Sub(hn::Set(d, 1.0F), s)), slope);
  store_floats(d, hn::Mul(load_floats(d, grad), hn::MulAdd(s, bend, s)), grad_x);
}

template <class T>
void gelu_tanh(std::int64_t n, const T* x, T* y) {
  const Lanes d;
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    gelu_vector(d, x + i, y + i);
  }
  // The rest goes through the same arithmetic, so that an element's result does not depend on where the work was cut.
  T rest[kLanes] = {}, out[kLanes];
  std::copy(x + i, x + n, rest);
  gelu_vector(d, rest, out);
  std::copy(out, out + (n - i), y + i);
}

template <class T>
void gelu_tanh_backward(std::int64_t n, const T* grad, const T* x, T* grad_x) {
  const Lanes d;
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    gelu_backward_vector(d, grad + i, x + i, grad_x + i);
  }
  T rest_grad[kLanes] = {}, rest[kLanes] = {}, out[kLanes];
  std::copy(grad + i, grad + n, rest_grad);
  std::copy(x + i, x + n, rest);
  gelu_backward_vector(d, rest_grad, rest, out);
  std::copy(out, out + (n - i), grad_x + i);
}

struct Moments {
  float mean, inverse_std;
};

// Two passes, the second in the cache: a sum of squares less the mean's square would cancel.
template <class T>
Moments moments(std::int64_t dim, const T* x, float eps) {
  const Lanes d;
  Floats sums = hn::Zero(d);
  std::int64_t i = 0;
  for (; i + kLanes <= dim; i += kLanes) {
    sums = hn::Add(sums, load_floats(d, x + i));
  }
  float sum = hn::GetLane(hn::SumOfLanes(d, sums));
  for (; i < dim; ++i) {
    sum += to_float(x[i]);
  }
  const float mean = sum / static_cast<float>(dim);
  const Floats means = hn::Set(d, mean);
  Floats squares = hn::Zero(d);
  for (i = 0; i + kLanes <= dim; i += kLanes) {
    const Floats centred = hn::Sub(load_floats(d, x + i), means);
    squares = hn::MulAdd(centred, centred, squares);
  }
  float square = hn::GetLane(hn::SumOfLanes(d, squares));
  for (; i < dim; ++i) {
    const float centred = to_float(x[i]) - mean;
    square += centred * centred;
  }
  return {mean, 1.0F / std::sqrt(square / static_cast<float>(dim) + eps)};
}

template <class T>
void layer_norm(std::int64_t rows, std::int64_t dim, const T* x, const float* weight, const float* bias, float eps, T* y) {
  const Lanes d;
  for (std::int64_t row = 0; row < rows; ++row, x += dim, y += dim) {
    const auto [mean, inverse_std] = moments(dim, x, eps);
    const Floats means = hn::Set(d, mean), scale = hn::Set(d, inverse_std);
    std::int64_t i = 0;
    for (; i + kLanes <= dim; i += kLanes) {
      const Floats normal = hn::Mul(hn::Sub(load_floats(d, x + i), means), scale);
      store_floats(d, hn::MulAdd(normal, hn::LoadU(d, weight + i), hn::LoadU(d, bias + i)), y + i);
    }
    for (; i < dim; ++i) {
      store_float((to_float(x[i]) - mean) * inverse_std * weight[i] + bias[i], y + i);
    }
  }
}

// With n = (x - mean) r and r = (variance + eps)^-1/2:
//   grad_x = r (g w - mean(g w) - n mean(g w n)),  grad_w += g n,  grad_bias += g.
template <class T>
void layer_norm_backward(std::int64_t rows, std::int64_t dim, const T* grad, const T* x, const float* weight, float eps,
                         T* grad_x, float* grad_weight, float* grad_bias) {
  const Lanes d;
  for (std::int64_t row = 0; row < rows; ++row, x += dim, grad += dim, grad_x += dim) {
    const auto [mean, inverse_std] = moments(dim, x, eps);
    const Floats means = hn::Set(d, mean), scale = hn::Set(d, inverse_std);
    Floats sums = hn::Zero(d), products = hn::Zero(d);
    std::int64_t i = 0;
    for (; i + kLanes <= dim; i += kLanes) {
      const Floats g = load_floats(d, grad + i), normal = hn::Mul(hn::Sub(load_floats(d, x + i), means), scale);
      const Floats gw = hn::Mul(g, hn::LoadU(d, weight + i));
      sums = hn::Add(sums, gw);
      products = hn::MulAdd(gw, normal, products);
      hn::StoreU(hn::MulAdd(g, normal, hn::LoadU(d, grad_weight + i)), d, grad_weight + i);
      hn::StoreU(hn::Add(g, hn::LoadU(d, grad_bias + i)), d, grad_bias + i);
    }
    float sum = hn::GetLane(hn::SumOfLanes(d, sums)), dot = hn::GetLane(hn::SumOfLanes(d, products));
    for (; i < dim; ++i) {
      const float g = to_float(grad[i]), normal = (to_float(x[i]) - mean) * inverse_std;
      sum += g * weight[i];
      dot += g * weight[i] * normal;
      grad_weight[i] += g * normal;
      grad_bias[i] += g;
    }
    sum /= static_cast<float>(dim);
    dot /= static_cast<float>(dim);
    const Floats pull = hn::Set(d, dot), shift = hn::Set(d, sum);
    for (i = 0; i + kLanes <= dim; i += kLanes) {
      const Floats normal = hn::Mul(hn::Sub(load_floats(d, x + i), means), scale);
      const Floats gw = hn::Mul(load_floats(d, grad + i), hn::LoadU(d, weight + i));
      store_floats(d, hn::Mul(scale, hn::NegMulAdd(normal, pull, hn::Sub(gw, shift))), grad_x + i);
    }
    for (; i < dim; ++i) {
      const float normal = (to_float(x[i]) - mean) * inverse_std;
      store_float(inverse_std * (to_float(grad[i]) * weight[i] - sum - normal * dot), grad_x + i);
    }
  }
}

template <class T>
float inverse_rms(std::int64_t dim, const T* x, float eps) {
  const Lanes d;
  Floats squares = hn::Zero(d);
  std::int64_t i = 0;
  for (; i + kLanes <= dim; i += kLanes) {
    const Floats v = load_floats(d, x + i);
    squares = hn::MulAdd(v, v, squares);
  }
  float sum = hn::GetLane(hn::SumOfLanes(d, squares));
  for (; i < dim; ++i) {
    sum += to_float(x[i]) * to_float(x[i]);
  }
  return 1.0F / std::sqrt(sum / static_cast<float>(dim) + eps);
}

template <class T>
void rms_norm(std::int64_t rows, std::int64_t dim, const T* x, std::int64_t row_stride, const float* weight, float eps, T* y) {
  const Lanes d;
  for (std::int64_t row = 0; row < rows; ++row, x += row_stride, y += dim) {
    const float inverse = inverse_rms(dim, x, eps);
    const Floats scale = hn::Set(d, inverse);
    std::int64_t i = 0;
    for (; i + kLanes <= dim; i += kLanes) {
      store_floats(d, hn::Mul(hn::Mul(load_floats(d, x + i), scale), hn::LoadU(d, weight + i)), y + i);
    }
    for (; i < dim; ++i) {
      store_float(to_float(x[i]) * inverse * weight[i], y + i);
    }
  }
}

// With r = (mean x^2 + eps)^-1/2:  grad_x = r (g w - x r^2 mean(x g w)),  grad_w += g x r.
template <class T>
void rms_norm_backward(std::int64_t rows, std::int64_t dim, const T* grad, const T* x, std::int64_t row_stride,
                       const float* weight, float eps, T* grad_x, float* grad_weight) {
  const Lanes d;
  for (std::int64_t row = 0; row < rows; ++row, x += row_stride, grad += dim, grad_x += dim) {
    const float inverse = inverse_rms(dim, x, eps);
    const Floats scale = hn::Set(d, inverse);
    Floats products = hn::Zero(d);
    std::int64_t i = 0;
    for (; i + kLanes <= dim; i += kLanes) {
      const Floats gx = hn::Mul(load_floats(d, grad + i), load_floats(d, x + i));
      products = hn::MulAdd(gx, hn::LoadU(d, weight + i), products);
      hn::StoreU(hn::MulAdd(gx, scale, hn::LoadU(d, grad_weight + i)), d, grad_weight + i);
    }
    float dot = hn::GetLane(hn::SumOfLanes(d, products));
    for (; i < dim; ++i) {
      const float gx = to_float(grad[i]) * to_float(x[i]);
      dot += gx * weight[i];
      grad_weight[i] += gx * inverse;
    }
    const float back = dot * inverse * inverse / static_cast<float>(dim);
    const Floats pull = hn::Set(d, back);
    for (i = 0; i + kLanes <= dim; i += kLanes) {
      const Floats gw = hn::Mul(load_floats(d, grad + i), hn::LoadU(d, weight + i));
      store_floats(d, hn::Mul(scale, hn::NegMulAdd(load_floats(d, x + i), pull, gw)), grad_x + i);
    }
    for (; i < dim; ++i) {
      store_float(inverse * (to_float(grad[i]) * weight[i] - to_float(x[i]) * back), grad_x + i);
    }
  }
}

constexpr std::int64_t kChunk = 64;  // elements of a head rotated at a time

// Factors of x and of x with the members of each pair exchanged: (c, c) and (-s, s).
struct Factors {
  float own[kChunk], other[kChunk];
};

template <class T>
HWY_INLINE void rotate_chunk(std::int64_t n, const T* x, const Factors& factors, T* y) {
  std::int64_t i = 0;
#if HWY_TARGET != HWY_SCALAR
  const Lanes d;
  for (; i + kLanes <= n; i += kLanes) {
    const Floats v = load_floats(d, x + i);
    const Floats rotated = hn::Mul(hn::Shuffle2301(v), hn::LoadU(d, factors.other + i));
    store_floats(d, hn::MulAdd(v, hn::LoadU(d, factors.own + i), rotated), y + i);
  }
#endif
  for (; i < n; i += 2) {
    const float first = to_float(x[i]), second = to_float(x[i + 1]);
    store_float(first * factors.own[i] + second * factors.other[i], y + i);
    store_float(second * factors.own[i + 1] + first * factors.other[i + 1], y + i + 1);
  }
}

template <class T>
void copy_unrotated(std::int64_t heads, std::int64_t head_dim, std::int64_t rotated, const T* x, std::int64_t head_stride, T* y) {
  for (std::int64_t head = 0; rotated < head_dim && head < heads; ++head) {
    std::copy(x + head * head_stride + rotated, x + head * head_stride + head_dim, y + head * head_dim + rotated);
  }
}

template <class T>
void rotate_neighbours(std::int64_t heads, std::int64_t head_dim, std::int64_t rotated, const T* x, std::int64_t head_stride,
                       const float* cos, const float* sin, float direction, T* y) {
  copy_unrotated(heads, head_dim, rotated, x, head_stride, y);
  Factors factors;
  for (std::int64_t begin = 0; begin < rotated; begin += kChunk) {
    const std::int64_t n = std::min(kChunk, rotated - begin);
    for (std::int64_t i = 0; i < n; i += 2) {
      factors.own[i] = factors.own[i + 1] = cos[(begin + i) / 2];
      factors.other[i + 1] = direction * sin[(begin + i) / 2];
      factors.other[i] = -factors.other[i + 1];
    }
    for (std::int64_t head = 0; head < heads; ++head) {
      rotate_chunk(n, x + head * head_stride + begin, factors, y + head * head_dim + begin);
    }
  }
}

// The pairs are (x[i], x[i + rotated / 2]).
template <class T>
void rotate_halves(std::int64_t heads, std::int64_t head_dim, std::int64_t rotated, const T* x, std::int64_t head_stride,
                   const float* cos, const float* sin, float direction, T* y) {
  copy_unrotated(heads, head_dim, rotated, x, head_stride, y);
  const Lanes d;
  const Floats sign = hn::Set(d, direction);
  const std::int64_t half = rotated / 2;
  for (std::int64_t head = 0; head < heads; ++head, x += head_stride, y += head_dim) {
    std::int64_t i = 0;
    for (; i + kLanes <= half; i += kLanes) {
      const Floats c = hn::LoadU(d, cos + i), s = hn::Mul(sign, hn::LoadU(d, sin + i));
      const Floats first = load_floats(d, x + i), second = load_floats(d, x + half + i);
      store_floats(d, hn::NegMulAdd(second, s, hn::Mul(first, c)), y + i);
      store_floats(d, hn::MulAdd(first, s, hn::Mul(second, c)), y + half + i);
    }
    for (; i < half; ++i) {
      const float c = cos[i], s = direction * sin[i], first = to_float(x[i]), second = to_float(x[half + i]);
      store_float(first * c - second * s, y + i);
      store_float(second * c + first * s, y + half + i);
    }
  }
}

float row_maximum(std::int64_t n, const float* x) {
  const Lanes d;
  Floats maxima = hn::Set(d, x[0]);
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    maxima = hn::Max(maxima, hn::LoadU(d, x + i));
  }
  float maximum = hn::GetLane(hn::MaxOfLanes(d, maxima));
  for (; i < n; ++i) {
    maximum = std::max(maximum, x[i]);
  }
  return maximum;
}

// x becomes e^(x - maximum); returns their sum. NaN anywhere makes the sum NaN.
float exponentials(std::int64_t n, float* x, float maximum) {
  const Lanes d;
  const Floats shift = hn::Set(d, maximum), log2e = hn::Set(d, std::numbers::log2e_v<float>);
  Floats sums = hn::Zero(d);
  std::int64_t i = 0;
  for (; i + kLanes <= n; i += kLanes) {
    const Floats e = exp2(d, hn::Mul(hn::Sub(hn::LoadU(d, x + i), shift), log2e));
    hn::StoreU(e, d, x + i);
    sums = hn::Add(sums, e);
  }
  float sum = hn::GetLane(hn::SumOfLanes(d, sums));
  for (; i < n; ++i) {
    x[i] = std::exp(x[i] - maximum);
    sum += x[i];
  }
  return sum;
}

template <class T>
void softmax_cross_entropy(std::int64_t rows, std::int64_t vocab, float* logits, const std::int64_t* labels, bool gradient,
                           float* losses) {
  const Lanes d;
  for (std::int64_t row = 0; row < rows; ++row, logits += vocab) {
    const float target = logits[labels[row]];
    const float maximum = row_maximum(vocab, logits);
    const float sum = exponentials(vocab, logits, maximum);
    losses[row] = std::log(sum) + (maximum - target);
    if (!gradient) {
      continue;
    }
    const float inverse = 1.0F / sum;
    const float at_label = logits[labels[row]] * inverse - 1.0F;
    // In place: element i of T never lies behind the float it is made of.
    T* out = reinterpret_cast<T*>(logits);
    std::int64_t i = 0;
    for (; i + kLanes <= vocab; i += kLanes) {
      store_floats(d, hn::Mul(hn::LoadU(d, logits + i), hn::Set(d, inverse)), out + i);
    }
    for (; i < vocab; ++i) {
      store_float(logits[i] * inverse, out + i);
    }
    store_float(at_label, out + labels[row]);
  }
}

template <class T>
constexpr RowwiseKernels<T> kRowwiseKernels = {.swiglu = gate_elements<T, swiglu_vector<T>>,
                                               .swiglu_backward = gate_elements_backward<T, swiglu_backward_vector<T>>,
                                               .clamped_swiglu = gate_elements<T, clamped_vector<T>>,
                                               .clamped_swiglu_backward = gate_elements_backward<T, clamped_backward_vector<T>>,
                                               .gelu_tanh = gelu_tanh<T>,
                                               .gelu_tanh_backward = gelu_tanh_backward<T>,
                                               .layer_norm = layer_norm<T>,
                                               .layer_norm_backward = layer_norm_backward<T>,
                                               .rms_norm = rms_norm<T>,
                                               .rms_norm_backward = rms_norm_backward<T>,
                                               .rotate_neighbours = rotate_neighbours<T>,
                                               .rotate_halves = rotate_halves<T>,
                                               .softmax_cross_entropy = softmax_cross_entropy<T>};
const RowwiseKernels<float>& rowwise_kernels_of_floats() {
  return kRowwiseKernels<float>;
}
const RowwiseKernels<at::BFloat16>& rowwise_kernels_of_bfloat16s() {
  return kRowwiseKernels<at::BFloat16>;
}

// NOLINTNEXTLINE(google-readability-namespace-comments)
}  // namespace HWY_NAMESPACE
}  // namespace rhea::ops::cpu
HWY_AFTER_NAMESPACE();

#if HWY_ONCE
namespace rhea::ops::cpu {

HWY_EXPORT(rowwise_kernels_of_floats);
HWY_EXPORT(rowwise_kernels_of_bfloat16s);

template <>
const RowwiseKernels<float>& rowwise_kernels() {
  return HWY_DYNAMIC_DISPATCH(rowwise_kernels_of_floats)();
}
template <>
const RowwiseKernels<at::BFloat16>& rowwise_kernels() {
  return HWY_DYNAMIC_DISPATCH(rowwise_kernels_of_bfloat16s)();
}

}  // namespace rhea::ops::cpu
#endif
