#include "rhea/ops/activation.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/rowwise_kernels.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/fusions/swiglu.h"
#include "rhea/ops/experts/gated.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty_like.h>
#include <ATen/ops/gelu.h>
#include <ATen/ops/gelu_backward.h>
#include <ATen/ops/silu.h>
#include <ATen/ops/silu_backward.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rhea::ops {
namespace {

// kernel(n, data...) over n elements, shared out among the threads.
template <class... T>
void run(void (*kernel)(std::int64_t, T*...), std::int64_t n, T*... data) {
  constexpr std::int64_t kLine = 32;                          // tasks share no cache line
  constexpr std::int64_t kGrain = cpu::kElementsPerTask / 2;  // each element takes an exponential
  cpu::run_ranges((n + kLine - 1) / kLine, kGrain / kLine, [&](std::int64_t begin, std::int64_t end) {
    kernel(std::min(n, end * kLine) - begin * kLine, (data + begin * kLine)...);
  });
}

at::Tensor forward_gelu(const at::Tensor& x) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(x, 2); });
  if (!cpu::has_kernels_for(x)) {
    return at::gelu(x, "tanh");
  }
  const at::Tensor y = at::empty_like(x);
  cpu::with_element_type(x.scalar_type(), [&]<class T>(T) {
    run(cpu::rowwise_kernels<T>().gelu_tanh, x.numel(), x.const_data_ptr<T>(), y.mutable_data_ptr<T>());
  });
  return y;
}

at::Tensor backward_gelu(const at::Tensor& grad, const at::Tensor& x) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(x, 3); });
  if (!cpu::has_kernels_for(x)) {
    return at::gelu_backward(grad, x, "tanh");
  }
  const at::Tensor grad_y = grad.contiguous(), grad_x = at::empty_like(x);
  cpu::with_element_type(x.scalar_type(), [&]<class T>(T) {
    run(cpu::rowwise_kernels<T>().gelu_tanh_backward, x.numel(), grad_y.const_data_ptr<T>(), x.const_data_ptr<T>(),
        grad_x.mutable_data_ptr<T>());
  });
  return grad_x;
}

at::Tensor forward_swiglu(const at::Tensor& gate, const at::Tensor& up) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(gate, 3); });
  if (!cpu::has_kernels_for(gate)) {
    return device_swiglu(gate, up);
  }
  const at::Tensor y = at::empty_like(gate);
  cpu::with_element_type(gate.scalar_type(), [&]<class T>(T) {
    run(cpu::rowwise_kernels<T>().swiglu, gate.numel(), gate.const_data_ptr<T>(), up.const_data_ptr<T>(),
        y.mutable_data_ptr<T>());
  });
  return y;
}

std::vector<at::Tensor> backward_swiglu(const at::Tensor& grad, const at::Tensor& gate, const at::Tensor& up) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(gate, 5); });
  if (!cpu::has_kernels_for(gate)) {
    return device_swiglu_backward(grad, gate, up);
  }
  const at::Tensor grad_y = grad.contiguous(), grad_gate = at::empty_like(gate), grad_up = at::empty_like(up);
  cpu::with_element_type(gate.scalar_type(), [&]<class T>(T) {
    run(cpu::rowwise_kernels<T>().swiglu_backward, gate.numel(), grad_y.const_data_ptr<T>(), gate.const_data_ptr<T>(),
        up.const_data_ptr<T>(), grad_gate.mutable_data_ptr<T>(), grad_up.mutable_data_ptr<T>());
  });
  return {grad_gate, grad_up};
}

at::Tensor forward_clamped(const at::Tensor& gate, const at::Tensor& up) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(gate, 3); });
  if (!cpu::has_kernels_for(gate)) {
    const at::Tensor g = gate.clamp_max(cpu::kGateLimit);
    return (g * cpu::kGateGain).sigmoid_().mul_(g).mul_(up.clamp(-cpu::kGateLimit, cpu::kGateLimit).add_(1));
  }
  const at::Tensor y = at::empty_like(gate);
  cpu::with_element_type(gate.scalar_type(), [&]<class T>(T) {
    run(cpu::rowwise_kernels<T>().clamped_swiglu, gate.numel(), gate.const_data_ptr<T>(), up.const_data_ptr<T>(),
        y.mutable_data_ptr<T>());
  });
  return y;
}

// g sigmoid(gain g) is silu(gain g) / gain.
std::vector<at::Tensor> backward_clamped(const at::Tensor& grad, const at::Tensor& gate, const at::Tensor& up) {
  const WorkScope scope(Work::kActivation, [&] { return bytes_of(gate, 5); });
  if (!cpu::has_kernels_for(gate)) {
    const at::Tensor gained = gate.clamp_max(cpu::kGateLimit).mul_(cpu::kGateGain);
    const at::Tensor of_gate = at::silu_backward(up.clamp(-cpu::kGateLimit, cpu::kGateLimit).add_(1).mul_(grad), gained);
    return {of_gate.masked_fill_(gate.gt(cpu::kGateLimit), 0),
            at::silu(gained).div_(cpu::kGateGain).mul_(grad).masked_fill_(up.abs().gt(cpu::kGateLimit), 0)};
  }
  const at::Tensor grad_y = grad.contiguous(), grad_gate = at::empty_like(gate), grad_up = at::empty_like(up);
  cpu::with_element_type(gate.scalar_type(), [&]<class T>(T) {
    run(cpu::rowwise_kernels<T>().clamped_swiglu_backward, gate.numel(), grad_y.const_data_ptr<T>(), gate.const_data_ptr<T>(),
        up.const_data_ptr<T>(), grad_gate.mutable_data_ptr<T>(), grad_up.mutable_data_ptr<T>());
  });
  return {grad_gate, grad_up};
}

}  // namespace

at::Tensor gated_forward(GatedActivation activation, const at::Tensor& gate, const at::Tensor& up) {
  if (activation == GatedActivation::kClampedSilu) {
    return forward_clamped(gate, up);
  }
  return activation == GatedActivation::kSilu ? forward_swiglu(gate, up) : forward_gelu(gate).mul_(up);
}

std::vector<at::Tensor> gated_backward(GatedActivation activation, const at::Tensor& grad, const at::Tensor& gate,
                                       const at::Tensor& up) {
  if (activation == GatedActivation::kSilu) {
    return backward_swiglu(grad, gate, up);
  }
  if (activation == GatedActivation::kClampedSilu) {
    return backward_clamped(grad, gate, up);
  }
  return {backward_gelu(grad * up, gate), forward_gelu(gate).mul_(grad)};
}

Recomputable clamped_swiglu(const at::Tensor& gate, const at::Tensor& up) {
  const at::Tensor g = kernel_input(gate), u = kernel_input(up);
  return recomputable(
      "clamped_swiglu", {gate, up}, [=] { return forward_clamped(g, u); },
      [=](at::TensorList grad) { return backward_clamped(grad[0], g, u); });
}

Recomputable gelu_tanh(const at::Tensor& x) {
  const at::Tensor saved = kernel_input(x);
  return recomputable(
      "gelu_tanh", {x}, [=] { return forward_gelu(saved); },
      [=](at::TensorList grad) { return std::vector{backward_gelu(grad[0], saved)}; });
}

Recomputable swiglu(const at::Tensor& gate, const at::Tensor& up) {
  if (gate.sizes() != up.sizes() || gate.scalar_type() != up.scalar_type()) {
    fail("swiglu: expected gate and up with the same shape and dtype; got {} {} and {} {}", gate.sizes(),
         c10::toString(gate.scalar_type()), up.sizes(), c10::toString(up.scalar_type()));
  }
  if (!needs_gradient({gate, up})) {
    return forward_swiglu(gate.contiguous(), up.contiguous());
  }
  const at::Tensor g = kernel_input(gate), u = kernel_input(up);
  return recomputable(
      "swiglu", {gate, up}, [=] { return forward_swiglu(g, u); },
      [=](at::TensorList grad) { return backward_swiglu(grad[0], g, u); });
}

}  // namespace rhea::ops
