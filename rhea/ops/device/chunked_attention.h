// Attention from plain ATen ops, a chunk of queries at a time: the fallback where no fused kernel applies. Backward
// recomputes the scores, so memory is linear in the sequence length.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <vector>

namespace rhea::ops {

inline constexpr std::int64_t kChunkScores = std::int64_t{1} << 24;

// query [batch, queries, heads, head_dim] stands at the last positions of key and value [batch, keys, kv_heads, head_dim].
// first_keys [batch, queries] int32, on the CPU: the first key that each query sees. A chunk has about `chunk_scores` scores, in
// fp32, and skips the keys that none of its queries sees. The sinks (sinks.h) may be undefined.
at::Tensor chunked_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                             const at::Tensor& first_keys, const at::Tensor& sinks = {},
                             std::int64_t chunk_scores = kChunkScores);

// Returns the gradients of query, key, value and the sinks.
std::vector<at::Tensor> chunked_attention_backward(const at::Tensor& grad, const at::Tensor& query, const at::Tensor& key,
                                                   const at::Tensor& value, const at::Tensor& first_keys,
                                                   const at::Tensor& sinks);

}  // namespace rhea::ops
