#include "rhea/ops/norm.h"

#include "rhea/core/error.h"
#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/cpu/rowwise_kernels.h"
#include "rhea/ops/cpu/task_queue.h"
#include "rhea/ops/device/disabled_kernels.h"
#include "rhea/ops/device/fused_norm.h"
#include "rhea/ops/gemm.h"
#include "rhea/ops/reference.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/rsqrt.h>
#include <ATen/ops/zeros.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rhea::ops {
namespace {

// Rows that one partial sum of the weight's gradient covers: fixed, so that sums do not depend on the number of threads.
constexpr std::int64_t kRmsBlock = 128, kLayerBlock = 32;

at::Tensor in_fp32(const at::Tensor& weight) {
  return weight.to(at::kFloat).contiguous();
}

// run(first, count, sums) for each block of rows. Returns the total of the sums [num_sums, dim] that each block adds to its own.
template <class Run>
at::Tensor sum_blocks(const at::Tensor& rows, std::int64_t block_rows, std::int64_t num_sums, const Run& run) {
  const std::int64_t count = rows.size(0), dim = rows.size(1), blocks = (count + block_rows - 1) / block_rows;
  const at::Tensor partial = at::zeros({blocks, num_sums, dim}, rows.options().dtype(at::kFloat));
  float* sums = partial.mutable_data_ptr<float>();
  cpu::run_tasks(blocks, [&](std::int64_t block, int /*worker*/) {
    const std::int64_t first = block * block_rows;
    run(first, std::min(block_rows, count - first), sums + block * num_sums * dim);
  });
  return partial.sum(0);
}

at::Tensor forward_rms_norm(const at::Tensor& rows, const at::Tensor& weight, double eps) {
  const WorkScope scope(Work::kNorm, [&] { return bytes_of(rows, 2); });
  if (!cpu::has_kernels_for(rows)) {
    return reference::rms_norm(rows.to(sum_dtype(rows.scalar_type())), weight, eps).to(rows.scalar_type());
  }
  const at::Tensor w = in_fp32(weight), y = at::empty(rows.sizes(), rows.options());
  const std::int64_t dim = rows.size(1), stride = rows.stride(0);
  cpu::with_element_type(rows.scalar_type(), [&]<class T>(T) {
    const T* x = rows.const_data_ptr<T>();
    T* out = y.mutable_data_ptr<T>();
    cpu::run_ranges(rows.size(0), cpu::kElementsPerTask / dim, [&](std::int64_t begin, std::int64_t end) {
      cpu::rowwise_kernels<T>().rms_norm(end - begin, dim, x + begin * stride, stride, w.const_data_ptr<float>(),
                                         static_cast<float>(eps), out + begin * dim);
    });
  });
  return y;
}

// y_i = x_i r w_i with r = (mean x^2 + eps)^-1/2, so dx = r (g w - x r^2 mean(x g w)) and dw = sum over rows of g x r.
std::vector<at::Tensor> backward_rms_norm_aten(const at::Tensor& grad, const at::Tensor& rows, const at::Tensor& weight,
                                               double eps) {
  const at::ScalarType wide = sum_dtype(rows.scalar_type());
  const at::Tensor g = grad.to(wide), x = rows.to(wide), gw = g * weight.to(wide);
  const at::Tensor r = at::rsqrt(x.square().mean(-1, true).add_(eps));
  const at::Tensor grad_x = (gw - x * r.square() * (gw * x).mean(-1, true)).mul_(r);
  return {grad_x.to(rows.scalar_type()), (g * x * r).sum(0).to(weight.scalar_type())};
}

std::vector<at::Tensor> backward_rms_norm(const at::Tensor& grad, const at::Tensor& rows, const at::Tensor& weight, double eps,
                                          bool trains_weight) {
  const WorkScope scope(Work::kNorm, [&] { return bytes_of(rows, 3); });
  if (!cpu::has_kernels_for(rows)) {
    return backward_rms_norm_aten(grad, rows, weight, eps);
  }
  const at::Tensor w = in_fp32(weight), grad_x = at::empty(rows.sizes(), rows.options());
  const std::int64_t dim = rows.size(1), stride = rows.stride(0);
  at::Tensor grad_weight;
  cpu::with_element_type(rows.scalar_type(), [&]<class T>(T) {
    const T *g = grad.const_data_ptr<T>(), *x = rows.const_data_ptr<T>();
    T* to_x = grad_x.mutable_data_ptr<T>();
    const auto run_rows = [&](std::int64_t first, std::int64_t count, float* to_weight) {
      cpu::rowwise_kernels<T>().rms_norm_backward(count, dim, g + first * dim, x + first * stride, stride,
                                                  w.const_data_ptr<float>(), static_cast<float>(eps), to_x + first * dim,
                                                  to_weight);
    };
    if (trains_weight) {
      grad_weight = sum_blocks(rows, kRmsBlock, 1, run_rows)[0].to(weight.scalar_type());
      return;
    }
    cpu::run_ranges(rows.size(0), cpu::kElementsPerTask / 2 / dim, [&](std::int64_t begin, std::int64_t end) {
      std::vector<float> discarded(dim);
      run_rows(begin, end - begin, discarded.data());
    });
  });
  return {grad_x, grad_weight};
}

at::Tensor forward_layer_norm(const at::Tensor& rows, const at::Tensor& weight, const at::Tensor& bias, double eps) {
  const WorkScope scope(Work::kNorm, [&] { return bytes_of(rows, 2); });
  if (!cpu::has_kernels_for(rows)) {
    return reference::layer_norm(rows.to(sum_dtype(rows.scalar_type())), weight, bias, eps).to(rows.scalar_type());
  }
  const at::Tensor w = in_fp32(weight), b = in_fp32(bias), y = at::empty(rows.sizes(), rows.options());
  const std::int64_t dim = rows.size(1);
  cpu::with_element_type(rows.scalar_type(), [&]<class T>(T) {
    const T* x = rows.const_data_ptr<T>();
    T* out = y.mutable_data_ptr<T>();
    cpu::run_ranges(rows.size(0), cpu::kElementsPerTask / dim, [&](std::int64_t begin, std::int64_t end) {
      cpu::rowwise_kernels<T>().layer_norm(end - begin, dim, x + begin * dim, w.const_data_ptr<float>(),
                                           b.const_data_ptr<float>(), static_cast<float>(eps), out + begin * dim);
    });
  });
  return y;
}

// The formula is with the kernel (cpu/rowwise_kernels.cpp).
std::vector<at::Tensor> backward_layer_norm_aten(const at::Tensor& grad, const at::Tensor& rows, const at::Tensor& weight,
                                                 double eps) {
  const at::ScalarType wide = sum_dtype(rows.scalar_type());
  const at::Tensor g = grad.to(wide), x = rows.to(wide), gw = g * weight.to(wide), centred = x - x.mean(-1, true);
  const at::Tensor inverse_std = at::rsqrt(centred.square().mean(-1, true).add_(eps)), n = centred * inverse_std;
  const at::Tensor grad_x = (gw - gw.mean(-1, true) - n * (gw * n).mean(-1, true)) * inverse_std;
  return {grad_x.to(rows.scalar_type()), (g * n).sum(0).to(weight.scalar_type()), g.sum(0).to(weight.scalar_type())};
}

std::vector<at::Tensor> backward_layer_norm(const at::Tensor& grad, const at::Tensor& rows, const at::Tensor& weight,
                                            double eps) {
  const WorkScope scope(Work::kNorm, [&] { return bytes_of(rows, 3); });
  if (!cpu::has_kernels_for(rows)) {
    return backward_layer_norm_aten(grad, rows, weight, eps);
  }
  const at::Tensor w = in_fp32(weight), grad_x = at::empty(rows.sizes(), rows.options());
  const std::int64_t dim = rows.size(1);
  at::Tensor sums;
  cpu::with_element_type(rows.scalar_type(), [&]<class T>(T) {
    const T *g = grad.const_data_ptr<T>(), *x = rows.const_data_ptr<T>();
    T* to_x = grad_x.mutable_data_ptr<T>();
    sums = sum_blocks(rows, kLayerBlock, 2, [&](std::int64_t first, std::int64_t count, float* to_weight) {
      cpu::rowwise_kernels<T>().layer_norm_backward(count, dim, g + first * dim, x + first * dim, w.const_data_ptr<float>(),
                                                    static_cast<float>(eps), to_x + first * dim, to_weight, to_weight + dim);
    });
  });
  sums = sums.to(weight.scalar_type());
  return {grad_x, sums[0], sums[1]};
}

// Returns [n, dim], with a unit stride in each row.
at::Tensor detached_rows(const at::Tensor& x) {
  const WithoutAutograd guard;
  const at::Tensor rows = x.reshape({-1, x.size(-1)});
  return rows.size(1) > 1 && rows.stride(1) != 1 ? rows.contiguous() : rows;
}

// An op on the rows [n, dim] of x, the first input. backward takes the gradients of its rows.
Recomputable on_rows(const char* name, at::TensorList inputs, const std::function<at::Tensor()>& forward,
                     const std::function<std::vector<at::Tensor>(const at::Tensor&)>& backward) {
  const std::vector<std::int64_t> shape = inputs[0].sizes().vec();
  return recomputable(
      name, inputs,
      [=] {
        const WithoutAutograd guard;
        return forward().view(shape);
      },
      [=](at::TensorList grad) {
        const WithoutAutograd guard;
        auto grads = backward(grad[0].reshape({-1, shape.back()}).contiguous());
        grads[0] = grads[0].view(shape);
        return grads;
      });
}

}  // namespace

Recomputable rms_norm(const at::Tensor& x, const at::Tensor& weight, double eps) {
  if (x.dim() < 1 || weight.dim() != 1 || x.size(-1) != weight.size(0)) {
    fail("rms_norm: expected x [..., dim] and weight [dim]; got {} and {}", x.sizes(), weight.sizes());
  }
  if (x.is_cuda() && x.numel() > 0 && !is_kernel_disabled("rms_norm")) {
    return fused_rms_norm(x, weight, eps);
  }
  const std::int64_t dim = weight.size(0);
  if (x.is_contiguous() && !needs_gradient({x, weight})) {  // in decoding, the bookkeeping below takes as long as the kernel
    return forward_rms_norm(x.view({-1, dim}), weight, eps).view(x.sizes());
  }
  const at::Tensor rows = detached_rows(x);
  const at::Tensor w = kernel_input(weight);
  const bool trains_weight = weight.requires_grad();
  return on_rows(
      "rms_norm", {x, weight}, [=] { return forward_rms_norm(rows, w, eps); },
      [=](const at::Tensor& grad) { return backward_rms_norm(grad, rows, w, eps, trains_weight); });
}

Recomputable layer_norm(const at::Tensor& x, const at::Tensor& weight, const at::Tensor& bias, double eps) {
  if (x.dim() < 1 || weight.sizes() != x.sizes().slice(x.dim() - 1) || bias.sizes() != weight.sizes()) {
    fail("layer_norm: expected x [..., dim], weight [dim] and bias [dim]; got {}, {} and {}", x.sizes(), weight.sizes(),
         bias.sizes());
  }
  if (x.is_cuda() && x.numel() > 0) {
    return fused_layer_norm(x, weight, bias, eps);
  }
  const at::Tensor rows = x.detach().reshape({-1, x.size(-1)}).contiguous(), w = weight.detach(), b = bias.detach();
  return on_rows(
      "layer_norm", {x, weight, bias}, [=] { return forward_layer_norm(rows, w, b, eps); },
      [=](const at::Tensor& grad) { return backward_layer_norm(grad, rows, w, eps); });
}

}  // namespace rhea::ops
