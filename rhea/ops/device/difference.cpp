#include "rhea/ops/device/difference.h"

#include "rhea/core/random.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>

namespace rhea::ops {

double relative_difference(const at::Tensor& found, const at::Tensor& expected) {
  const at::Tensor reference = expected.cpu().to(at::kDouble);
  return ((found.cpu().to(at::kDouble) - reference).norm() / reference.norm()).item<double>();
}

at::Tensor check_values(const std::string& name, at::IntArrayRef shape) {
  at::Tensor values = at::empty(shape, at::kFloat);
  fill_normal({values.mutable_data_ptr<float>(), static_cast<std::size_t>(values.numel())}, stream_key(0, name), 0);
  return values;
}

}  // namespace rhea::ops
