#include "rhea/ops/recurrent/recompute.h"

#include <c10/core/GradMode.h>

namespace rhea::ops {

at::Tensor recompute_on_gpu(const char* name, at::TensorList inputs, const std::function<at::Tensor(at::TensorList)>& op) {
  if (!inputs.front().is_cuda() || !needs_gradient(inputs)) {
    return op(inputs);
  }
  std::vector<at::Tensor> leaves;
  for (const at::Tensor& input : inputs) {
    leaves.push_back(input.detach());
  }
  const at::Tensor output = op(leaves);
  for (std::size_t i = 0; i < leaves.size(); ++i) {
    leaves[i].set_requires_grad(inputs[i].requires_grad());
  }
  return with_gradient(name, inputs, {output}, [op, leaves](at::TensorList grad) {
    const at::AutoGradMode with_gradients(true);
    op(leaves).backward(grad[0]);
    std::vector<at::Tensor> grads;
    for (const at::Tensor& leaf : leaves) {
      grads.push_back(std::exchange(leaf.mutable_grad(), at::Tensor()));
    }
    return grads;
  })[0];
}

}  // namespace rhea::ops
