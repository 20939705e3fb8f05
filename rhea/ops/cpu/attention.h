// Blocked attention on the CPU, fp32 and bf16: the tensors' side of attention_kernels.h.
//
// Threads share the work by (row of the batch, key-value head), so results do not depend on their number. Beside the results a
// thread needs memory for five (forward: two) fp32 copies of one head.
#pragma once

#include "rhea/ops/cpu/attention_kernels.h"

#include <ATen/core/Tensor.h>

#include <array>

namespace rhea::ops::cpu {

struct AttentionResult {
  at::Tensor output;       // [batch, seq, heads, head_dim]
  at::Tensor log_sum_exp;  // [batch, heads, seq] fp32, to base 2
};

// Shapes as in rhea/ops/attention.h, last dimensions contiguous; document_starts contiguous or undefined. A tree needs a
// batch of 1. With fewer queries than keys, the queries are the last tokens.
AttentionResult attention_forward(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                  const at::Tensor& document_starts, const TreeMask& tree = {});

// Gradients of query, key and value, contiguous. Queries before `first_query` must have probabilities of zero.
std::array<at::Tensor, 3> attention_backward(const at::Tensor& grad_output, const at::Tensor& query, const at::Tensor& key,
                                             const at::Tensor& value, const AttentionResult& result,
                                             const at::Tensor& document_starts, const TreeMask& tree = {},
                                             std::int64_t first_query = 0);

}  // namespace rhea::ops::cpu
