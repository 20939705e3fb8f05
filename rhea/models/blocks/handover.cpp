#include "rhea/models/blocks/handover.h"

#include "rhea/ops/gradient.h"

#include <c10/core/GradMode.h>

namespace rhea {
namespace {

at::Tensor leaf_of(const at::Tensor& tensor) {
  return tensor.requires_grad() ? tensor.detach().set_requires_grad(true) : tensor;
}

}  // namespace

at::Tensor Handover::publish(const at::Tensor& output) {
  if (offered_.empty()) {
    return output;
  }
  std::vector<at::Tensor> inputs = {output}, leaves;
  for (const auto& [key, tensors] : std::exchange(offered_, {})) {
    std::vector<at::Tensor>& published = leaves_[key];
    for (std::size_t i = published.size(); i < tensors.size(); ++i) {
      published.push_back(leaf_of(tensors[i]));
    }
    inputs.insert(inputs.end(), tensors.begin(), tensors.end());
    leaves.insert(leaves.end(), published.begin(), published.end());
  }
  // Autograd runs later nodes first, so all readers have added their gradients by then.
  auto backward = [leaves = std::move(leaves)](at::TensorList grad) {
    std::vector<at::Tensor> grads = {grad[0]};
    for (const at::Tensor& leaf : leaves) {
      grads.push_back(leaf.grad());
    }
    return grads;
  };
  return ops::with_gradient("handover", inputs, {output.detach()}, std::move(backward))[0];
}

const std::vector<at::Tensor>& Handover::read(Key key) const {
  const auto own = offered_.find(key);
  return own != offered_.end() ? own->second : leaves_.at(key);
}

}  // namespace rhea
