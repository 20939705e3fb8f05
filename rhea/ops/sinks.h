// Attention sinks, as in gpt-oss: each head has a learned score that joins the softmax of each of its queries. It has no value,
// so the keys' probabilities sum to less than 1.
//
// With the sink in the log-sum-exp and in the output, the usual backward pass gives the gradients of query, key and value.
#pragma once

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// Throws Error unless the sinks are undefined, or fp32 [heads] for query [..., heads, head_dim].
void check_sinks(const at::Tensor& sinks, const at::Tensor& query);

// Returns the gradient of the sinks. `probabilities` [..., heads] are the sinks' own. `output` and its gradient are
// [..., heads, head_dim].
at::Tensor sink_gradient(const at::Tensor& probabilities, const at::Tensor& output, const at::Tensor& grad_output);

}  // namespace rhea::ops
