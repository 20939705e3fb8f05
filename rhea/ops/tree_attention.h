// Attention over a prefix tree: sequences that begin alike are stored once, and each token attends to its ancestors.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <memory>
#include <span>

namespace rhea::ops {

class VarlenBatch;

// query [1, tokens, heads, head_dim]; key, value [1, tokens, kv_heads, head_dim], as for causal_attention. Tokens are in
// depth-first order: parents[t] < t is the token before t in its sequences, or -1, and each subtree is contiguous. A token sees
// itself and its nearest window - 1 ancestors; 0: all of them. Returns [1, tokens, heads, head_dim]. Throws Error for another
// order. On a GPU, `layout` may be batch_of_tree(parents), so that the layers share it. On a CPU, sinks (sinks.h) need fp32
// or bf16.
at::Tensor tree_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                          std::span<const std::int32_t> parents, std::int64_t window = 0,
                          std::shared_ptr<VarlenBatch> layout = nullptr, const at::Tensor& sinks = {});

}  // namespace rhea::ops
