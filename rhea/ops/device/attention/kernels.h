// Kernels of variable-length causal attention, behind one signature. They record no gradients.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

namespace rhea::ops {

// Consecutive queries that stand at the last positions of consecutive keys.
struct AttentionSpan {
  std::int64_t queries = 0;
  std::int64_t keys = 0;
};

// Spans end to end: FlashAttention's cu_seqlens.
struct SpanOffsets {
  SpanOffsets(std::span<const AttentionSpan> spans, at::Device gpu);

  at::Tensor queries;  // [spans + 1] int32
  at::Tensor keys;
  AttentionSpan longest;
  AttentionSpan total;
};

struct AttentionInputs {
  at::Tensor query;  // [queries, heads, head_dim], contiguous
  at::Tensor key;    // [keys, kv_heads, head_dim], contiguous
  at::Tensor value;
  at::Tensor sinks = {};  // [heads] fp32 (sinks.h); undefined: none
};

struct AttentionOptions {
  std::int64_t window = 0;  // keys that a query sees, its own included; 0: all
  bool has_backward = false;
};

struct AttentionPass {
  // Returns the gradients of the inputs.
  using Backward =
      std::function<AttentionInputs(const AttentionInputs& inputs, const at::Tensor& output, const at::Tensor& grad)>;

  at::Tensor output;
  Backward backward = {};  // keeps neither inputs nor output
};

using AttentionKernel = AttentionPass (*)(const AttentionInputs&, const SpanOffsets&, const AttentionOptions&);

// FlashAttention (Dao 2023).
AttentionPass flash_kernel(const AttentionInputs& inputs, const SpanOffsets& offsets, const AttentionOptions& options);

// xFormers' memory-efficient attention. Takes no window: its backward kernel misplaces one if there are more keys than queries.
AttentionPass efficient_kernel(const AttentionInputs& inputs, const SpanOffsets& offsets, const AttentionOptions& options);

// chunked_attention(), for a single span.
AttentionPass chunked_kernel(const AttentionInputs& inputs, const SpanOffsets& offsets, const AttentionOptions& options);

}  // namespace rhea::ops
