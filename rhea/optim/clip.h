// Gradient norms and clipping, as torch.nn.utils.clip_grad_norm_ but summed in fp64, so that the norm does not depend on how
// the elements are spread over tensors and ranks.
//
// In several calls, so that ranks can speak in between.
#pragma once

#include <ATen/core/Tensor.h>

#include <span>
#include <vector>

#include "rhea/optim/named_tensor.h"

namespace rhea {

// The defined gradients of the parameters, in their order.
std::vector<at::Tensor> gradients_of(std::span<const NamedTensor> parameters);

// The p-norm of all elements, p = 2 or infinity (else UsageError naming training.norm_type): a 0-dim fp32 tensor on the
// gradients' device, which nobody waits for. No gradients: 0.
at::Tensor total_norm(at::TensorList gradients, double p = 2.0);

// What some of the gradients add to that norm, as a 0-dim fp64 tensor: the sum of their squares, or for infinity the largest
// magnitude. No gradients: 0.
at::Tensor part_of_norm(at::TensorList gradients, double p);
// The norm, from the sum or the maximum of its parts.
at::Tensor norm_from_parts(const at::Tensor& total, double p);

// Scales all gradients in place by min(1, max_norm / (norm + 1e-6)), where `norm` is theirs. max_norm <= 0: no limit.
// A norm that is not finite makes the gradients so too: look at it before the update.
// For a shard or subset of the gradients, pass the norm of all of them.
void clip_(at::TensorList gradients, double max_norm, double norm);

// Returns whether `norm` is 2 or infinity without being a norm of the gradients: the caller has passed p by mistake.
bool is_norm_type(at::TensorList gradients, double norm);

}  // namespace rhea
