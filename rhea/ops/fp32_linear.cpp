#include "rhea/ops/fp32_linear.h"

#include "rhea/ops/cpu/thin_gemm.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/weight_gemm.h"

namespace rhea::ops {

at::Tensor fp32_linear(const at::Tensor& x, const Weight& weight) {
  const bool has_kernel = x.is_cuda() || cpu::has_bfloat16_kernel(x, weight);
  if (needs_gradient({x, weight.tensor}) || !has_kernel || x.size(-1) != weight.columns()) {
    return linear(x.to(at::kFloat), weight);
  }
  std::vector<std::int64_t> shape = x.sizes().vec();
  shape.back() = weight.rows();
  return multiply_by_transposed(x.reshape({-1, weight.columns()}).contiguous(), weight, at::kFloat).view(shape);
}

}  // namespace rhea::ops
