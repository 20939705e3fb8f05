#include "rhea/ops/device/fusions/swiglu.h"

#include "rhea/ops/device/fusions/fusion.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/silu.h>
#include <ATen/ops/silu_backward.h>

namespace rhea::ops {
namespace {

constexpr const char* kSwigluSource =
#include "fusion_text/swiglu.inc"
    ;

at::Tensor swiglu_output(const at::Tensor& gate, const at::Tensor& up, bool is_fused) {
  if (is_fused) {
    return launch_fused(kSwigluSource, "swiglu_forward", 1, {gate, up})[0];
  }
  return at::silu(gate).mul_(up);
}

std::vector<at::Tensor> swiglu_gradients(const at::Tensor& grad, const at::Tensor& gate, const at::Tensor& up, bool is_fused) {
  if (is_fused) {
    return launch_fused(kSwigluSource, "swiglu_backward", 2, {grad.contiguous(), gate, up});
  }
  return {at::silu_backward(grad * up, gate), at::silu(gate).mul_(grad)};
}

at::Tensor swiglu_example(const at::TensorOptions& options, bool is_fused) {
  const auto input = [&](const char* name) { return check_values(name, {5000}).mul_(3).to(options); };
  std::vector<at::Tensor> results = swiglu_gradients(input("grad"), input("gate"), input("up"), is_fused);
  results.push_back(swiglu_output(input("gate"), input("up"), is_fused));
  return at::cat(results);
}

}  // namespace

// The fallback rounds twice.
const Fusion kSwigluFusion{.name = "SwiGLU", .run_example = swiglu_example, .tolerance = 1e-2};

at::Tensor device_swiglu(const at::Tensor& gate, const at::Tensor& up) {
  return swiglu_output(gate, up, can_fuse(kSwigluFusion, gate.options()));
}

std::vector<at::Tensor> device_swiglu_backward(const at::Tensor& grad, const at::Tensor& gate, const at::Tensor& up) {
  return swiglu_gradients(grad, gate, up, can_fuse(kSwigluFusion, gate.options()));
}

}  // namespace rhea::ops
