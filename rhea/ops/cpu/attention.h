// Blocked attention on the CPU, fp32 and bf16: the tensors' side of attention_kernels.h.
//
// A task is a whole head if there are enough heads for the threads, and otherwise a block of its tokens. Results are bitwise
// identical either way.
#pragma once

#include "rhea/ops/cpu/attention_kernels.h"

#include <ATen/core/Tensor.h>

#include <array>

namespace rhea::ops::cpu {

struct AttentionResult {
  at::Tensor output;       // [batch, seq, heads, head_dim]
  at::Tensor log_sum_exp;  // [batch, heads, seq] fp32, to base 2
  at::Tensor sinks = {};   // [heads], detached, which the other two include; undefined: none
};

// Shapes as in rhea/ops/attention.h, last dimensions contiguous; document_starts contiguous or undefined. A tree needs a
// batch of 1. With fewer queries than keys, the queries are the last tokens.
AttentionResult attention_forward(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                                  const at::Tensor& document_starts, const TreeMask& tree = {}, const at::Tensor& sinks = {});

// Gradients of query, key and value, contiguous. Queries before `first_query` must have probabilities of zero.
std::array<at::Tensor, 3> attention_backward(const at::Tensor& grad_output, const at::Tensor& query, const at::Tensor& key,
                                             const at::Tensor& value, const AttentionResult& result,
                                             const at::Tensor& document_starts, const TreeMask& tree = {},
                                             std::int64_t first_query = 0);

// Returns the gradient of the result's sinks, which is undefined if it has none.
at::Tensor gradient_of_sinks(const at::Tensor& grad_output, const AttentionResult& result);

struct AttentionShape {
  std::int64_t pairs;  // of a sequence and a key-value head
  std::int64_t group;  // query heads per key-value head
  std::int64_t seq, head_dim;
};

// Returns the memory that attention_backward() needs beside its results.
std::int64_t attention_backward_bytes(const AttentionShape& shape, int threads);

}  // namespace rhea::ops::cpu
