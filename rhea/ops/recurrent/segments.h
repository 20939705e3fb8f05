// The runs of tokens that a recurrent op processes independently: the documents of a packed batch, or the requests of a ragged
// one.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <vector>

namespace rhea::ops {

struct Segment {
  std::int64_t first = 0, tokens = 0;  // in the flattened batch
  // For inference: the state before these tokens, which the op replaces by the state after them. An undefined tensor stands for
  // the start of a sequence. Null: the segment is a whole document.
  at::Tensor* state = nullptr;
};

// Segments are in order, cover all tokens, and either all have a state or none has.
using Segments = std::vector<Segment>;

// Returns the documents of a batch. document_starts is as in causal_attention(). Throws Error if documents overlap, as the starts
// of a sliding window do.
Segments document_segments(std::int64_t batch, std::int64_t seq, const at::Tensor& document_starts);

}  // namespace rhea::ops
