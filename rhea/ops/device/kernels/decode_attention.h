// Attention of a decode step that reads the KV cache in place. FlashAttention's block_table cannot do that: it needs pages of 256
// consecutive slots, and the prefix cache assigns slots token by token.
#pragma once

#include "rhea/ops/device/attention/kernels.h"

namespace rhea::ops {

// The layout of spans with one query each, which all layers share.
class DecodeBatch {
 public:
  // key_rows: as for VarlenBatch.
  DecodeBatch(std::span<const AttentionSpan> spans, at::Tensor key_rows);

  // Returns whether attend() takes these inputs. The first call for a GPU and dtype compiles and checks the kernels.
  static bool supports(const AttentionInputs& inputs);

  // Returns the memory that attend() needs for a span.
  static std::int64_t temporary_bytes(std::int64_t keys, const at::Tensor& query);

  // Returns the output [spans, heads, head_dim] of the first queries. Each sees all keys of its span.
  [[nodiscard]] at::Tensor attend(const AttentionInputs& inputs) const;

 private:
  at::Tensor key_rows_;
  at::Tensor parts_;        // [parts, 3] int32: kernels::KeyPart
  at::Tensor first_parts_;  // [spans + 1] int32
};

}  // namespace rhea::ops
