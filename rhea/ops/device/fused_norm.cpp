#include "rhea/ops/device/fused_norm.h"

#include "rhea/ops/cpu/elements.h"

#include <ATen/ops/_fused_rms_norm.h>
#include <ATen/ops/_fused_rms_norm_backward.h>
#include <ATen/ops/native_layer_norm.h>
#include <ATen/ops/native_layer_norm_backward.h>

#include <array>
#include <memory>

namespace rhea::ops {
namespace {

// What the forward kernel leaves for the backward kernel.
struct RowStatistics {
  at::Tensor mean;
  at::Tensor inverse_std;
};

}  // namespace

// Autograd converts each gradient to the dtype of its input.
Recomputable fused_rms_norm(const at::Tensor& x, const at::Tensor& weight, double eps) {
  const at::Tensor input = x.detach().contiguous();
  const at::Tensor gain = weight.detach().to(x.scalar_type());
  const auto statistics = std::make_shared<RowStatistics>();
  const auto forward = [=] {
    const WorkScope scope(Work::kNorm, [&] { return bytes_of(input, 2); });
    at::Tensor y;
    std::tie(y, statistics->inverse_std) = at::_fused_rms_norm(input, gain.sizes(), gain, eps);
    return y;
  };
  const std::array wanted = {true, needs_gradient({weight})};
  return recomputable("rms_norm", {x, weight}, forward, [=](at::TensorList grad) {
    const WorkScope scope(Work::kNorm, [&] { return bytes_of(input, 3); });
    const auto [grad_x, grad_weight] =
        at::_fused_rms_norm_backward(grad[0].contiguous(), input, gain.sizes(), statistics->inverse_std, gain, wanted);
    return std::vector{grad_x, grad_weight};
  });
}

Recomputable fused_layer_norm(const at::Tensor& x, const at::Tensor& weight, const at::Tensor& bias, double eps) {
  const at::Tensor input = x.detach().contiguous();
  const at::Tensor gain = weight.detach().to(x.scalar_type());
  const at::Tensor offset = bias.detach().to(x.scalar_type());
  const auto statistics = std::make_shared<RowStatistics>();
  const auto forward = [=] {
    const WorkScope scope(Work::kNorm, [&] { return bytes_of(input, 2); });
    at::Tensor y;
    std::tie(y, statistics->mean, statistics->inverse_std) = at::native_layer_norm(input, gain.sizes(), gain, offset, eps);
    return y;
  };
  const std::array wanted = {true, needs_gradient({weight}), needs_gradient({bias})};
  return recomputable("layer_norm", {x, weight, bias}, forward, [=](at::TensorList grad) {
    const WorkScope scope(Work::kNorm, [&] { return bytes_of(input, 3); });
    const auto [grad_x, grad_weight, grad_bias] = at::native_layer_norm_backward(
        grad[0].contiguous(), input, gain.sizes(), statistics->mean, statistics->inverse_std, gain, offset, wanted);
    return std::vector{grad_x, grad_weight, grad_bias};
  });
}

}  // namespace rhea::ops
