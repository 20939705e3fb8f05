// Matmuls and norms as libtorch has them only for CUDA. They check the preconditions of the real ops: see contracts_test.cpp.
#include "tests/mock_cuda/mock_cuda.h"

#include <ATen/TensorOperators.h>
#include <torch/library.h>

#include <array>

namespace mock_cuda {
namespace {

at::Tensor widened(const at::Tensor& device) {
  return host_view(device).to(at::kFloat);
}

at::Tensor mm_with_dtype(const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype) {
  TORCH_CHECK(a.dtype() == b.dtype() && dtype == at::kFloat, "mm: unexpected dtypes");
  TORCH_CHECK(is_ampere() || a.scalar_type() != at::kBFloat16, "bf16 into fp32 needs compute capability 8.0");
  return upload_as(widened(a).mm(widened(b)) * wrong_factor("aten::mm"), a.options().dtype(dtype));
}

at::Tensor& addmm_with_dtype(const at::Tensor& self, const at::Tensor& a, const at::Tensor& b, at::ScalarType dtype,
                             const at::Scalar& beta, const at::Scalar& alpha, at::Tensor& out) {
  TORCH_CHECK(out.scalar_type() == dtype && self.scalar_type() == dtype, "addmm: unexpected dtypes");
  host_view(out).copy_(widened(self) * beta + host_view(mm_with_dtype(a, b, dtype)) * alpha);
  return out;
}

void check_norm(const at::Tensor& x, at::IntArrayRef shape, const at::Tensor& weight) {
  TORCH_CHECK(weight.dtype() == x.dtype(), "the weight must have the dtype of the input");
  TORCH_CHECK(shape.size() == 1 && shape == weight.sizes() && shape[0] == x.size(-1), "unexpected shapes");
}

std::tuple<at::Tensor, at::Tensor> rms_norm_forward(const at::Tensor& x, at::IntArrayRef shape,
                                                    const std::optional<at::Tensor>& weight, std::optional<double> eps) {
  check_norm(x, shape, weight.value());
  const at::Tensor inverse_std = (widened(x).square().mean(-1, true) + eps.value()).rsqrt();
  return {upload_as(widened(x) * inverse_std * widened(*weight) * wrong_factor("aten::_fused_rms_norm"), x.options()),
          upload_as(inverse_std, x.options().dtype(at::kFloat))};
}

std::tuple<at::Tensor, at::Tensor> rms_norm_backward(const at::Tensor& grad, const at::Tensor& x, at::IntArrayRef shape,
                                                     const at::Tensor& inverse_std, const std::optional<at::Tensor>& weight,
                                                     std::array<bool, 2> wanted) {
  check_norm(x, shape, weight.value());
  TORCH_CHECK(grad.dtype() == x.dtype() && inverse_std.scalar_type() == at::kFloat, "unexpected dtypes");
  const at::Tensor normed = widened(x) * widened(inverse_std);
  const at::Tensor scaled = widened(grad) * widened(*weight);
  const at::Tensor grad_x = (scaled - normed * (scaled * normed).mean(-1, true)) * widened(inverse_std);
  const at::Tensor grad_weight = (widened(grad) * normed).reshape({-1, shape[0]}).sum(0);
  return {wanted[0] ? upload_as(grad_x * wrong_factor("aten::_fused_rms_norm_backward"), x.options()) : at::Tensor(),
          wanted[1] ? upload_as(grad_weight, x.options()) : at::Tensor()};
}

}  // namespace

TORCH_LIBRARY_IMPL(aten, CUDA, cuda_only) {
  cuda_only.impl("mm.dtype", mm_with_dtype);
  cuda_only.impl("addmm.dtype_out", addmm_with_dtype);
  cuda_only.impl("_fused_rms_norm", rms_norm_forward);
  cuda_only.impl("_fused_rms_norm_backward", rms_norm_backward);
}

}  // namespace mock_cuda
