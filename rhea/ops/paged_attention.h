// Attention of a ragged batch over a shared KV cache, in which each sequence names the slots of its tokens. No gradients.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <memory>
#include <span>

namespace rhea::ops {

class VarlenBatch;

// Consecutive queries that are the last tokens of one sequence.
struct PagedSegment {
  std::int64_t first_query = 0, queries = 0;
  std::span<const std::int32_t> slots;  // of all tokens of the sequence, these queries included

  // Returns the slots that any of the queries sees.
  [[nodiscard]] std::span<const std::int32_t> visible_slots(std::int64_t window) const;
};

// query [queries, heads, head_dim]; keys, values [slots, kv_heads, head_dim], contiguous, or on a CPU both stored head by head.
// The segments cover all queries in order, and their slots exist. A token sees the last `window` tokens, itself included; 0: all.
// Returns [queries, heads, head_dim]. On a GPU, `layout` keeps the uploaded indices for further calls with the same segments and
// window.
at::Tensor paged_attention(const at::Tensor& query, const at::Tensor& keys, const at::Tensor& values,
                           std::span<const PagedSegment> segments, std::int64_t window = 0,
                           std::shared_ptr<VarlenBatch>* layout = nullptr);

// The same with sinks [heads] (sinks.h), which may be undefined.
at::Tensor paged_attention(const at::Tensor& query, const at::Tensor& keys, const at::Tensor& values,
                           std::span<const PagedSegment> segments, std::int64_t window, std::shared_ptr<VarlenBatch>* layout,
                           const at::Tensor& sinks);

}  // namespace rhea::ops
