// libtorch's variable-length FlashAttention (Dao 2023): each packed document is a sequence of its own, so there is no mask.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>

namespace rhea::ops {

// Computes causal_attention() on a GPU, for arguments that have been checked. Returns an undefined tensor if the kernel cannot:
// see has_flash_attention(); it also needs documents that do not overlap. If document_starts has a host copy (host_copy.h),
// cu_seqlens is built once for all layers.
at::Tensor flash_attention(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value,
                           const at::Tensor& document_starts, std::int64_t window);

// Runs the forward and the backward kernel on x [batch, seq, heads, head_dim]. Throws what libtorch throws.
void try_flash_attention(const at::Tensor& x);

}  // namespace rhea::ops
