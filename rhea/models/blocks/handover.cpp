#include "rhea/models/blocks/handover.h"

#include "rhea/ops/gradient.h"

#include <c10/core/GradMode.h>

namespace rhea {
namespace {

// The first pass of a checkpointed layer records nothing, so there every tensor may turn out to need a gradient.
at::Tensor leaf_of(const at::Tensor& tensor) {
  const bool needs_gradient = c10::GradMode::is_enabled() ? tensor.requires_grad() : !ops::is_inference();
  return needs_gradient ? tensor.detach().set_requires_grad(true) : tensor;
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
