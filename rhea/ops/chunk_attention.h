// Causal attention of the last tokens of a sequence to all of it, with gradients, for context parallelism.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea::ops {

// As causal_attention() (attention.h), but query [batch, chunk, heads, head_dim] has only the last `chunk` of the tokens that
// key, value and document_starts [batch, seq] have. The starts may be on the host.
at::Tensor chunk_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                           const at::Tensor& document_starts, std::int64_t window = 0, const at::Tensor& sinks = {});

}  // namespace rhea::ops
