// Causal attention of many sequences in one kernel call on a GPU, without a mask: packed documents, the branches of a prefix
// tree, or the requests of a decode step.
#pragma once

#include "rhea/ops/device/attention/kernels.h"

#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace rhea::ops {

// Returns the bytes of temporaries that one call may take, for queries of so many elements. The kernels pad every span, so a
// batch of very many spans takes several calls.
std::int64_t attention_workspace_bytes(std::int64_t query_elements);

// The layout of a forward pass, which all its layers share.
class VarlenBatch {
 public:
  // key_rows [keys of all spans] int64, on the GPU: where each key is. Undefined: the keys are in the order of the spans.
  explicit VarlenBatch(std::vector<AttentionSpan> spans, at::Tensor key_rows = {});

  // Returns false if attend() would compute the spans one by one from plain ATen ops.
  [[nodiscard]] bool has_fused_kernel(const at::Tensor& query, std::int64_t window) const;

  // query [..., heads, head_dim]; key, value [..., kv_heads, head_dim]; the leading dimensions are flattened. Returns query's
  // shape, with gradients. Backward gathers the keys again. Leading spans that decode from a long cache gather nothing.
  at::Tensor attend(const at::Tensor& query, const at::Tensor& key, const at::Tensor& value, std::int64_t window,
                    const at::Tensor& sinks = {});

  // Consecutive spans that one kernel call computes.
  struct Call {
    AttentionSpan first;  // query and key
    SpanOffsets offsets;
  };

 private:
  struct DecodeSplit;

  // Separates the leading spans that have one query. Returns null unless they are worth reading in place.
  [[nodiscard]] std::shared_ptr<DecodeSplit> split_off_decoding(const AttentionInputs& inputs) const;
  // Returns an undefined tensor if there is no such split.
  at::Tensor attend_decoding_in_place(const AttentionInputs& inputs, std::int64_t window);
  [[nodiscard]] AttentionKernel kernel_for(const at::Tensor& query, std::int64_t window) const;
  const std::vector<Call>& calls_for(AttentionKernel kernel, const AttentionInputs& inputs, bool has_backward);

  std::vector<AttentionSpan> spans_;
  at::Tensor key_rows_;
  std::int64_t most_keys_ = 0;                                   // of a span
  std::map<std::vector<std::size_t>, std::vector<Call>> calls_;  // by their numbers of spans
  std::optional<std::shared_ptr<DecodeSplit>> decode_split_;     // set by the first layer
};

}  // namespace rhea::ops
