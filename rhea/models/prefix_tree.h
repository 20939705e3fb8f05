// A batch of packed documents as a tree in which equal prefixes are stored once.
#pragma once

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <vector>

namespace rhea {

struct PrefixTree {
  // One entry per node, in depth-first order.
  std::vector<std::int64_t> tokens;
  std::vector<std::int32_t> positions;
  std::vector<std::int32_t> parents;  // -1: a root

  std::vector<std::int64_t> outputs;    // the nodes whose hidden states are wanted, ascending; at least one
  std::vector<std::int64_t> output_of;  // for each token of the batch, its index into `outputs`; 0 if it is not wanted
};

// tokens [batch, seq] int64; document_starts [batch, seq] int32 or undefined, as in ModelInputs; wanted [batch, seq] bool, or
// undefined for all. Tokens after the last wanted one of their document, such as padding, get no node. The number of nodes is
// rounded up to a multiple of 16, so that steps can reuse each other's memory. Returns no nodes if the starts do not describe
// disjoint documents, as with a sliding window.
PrefixTree build_prefix_tree(const at::Tensor& tokens, const at::Tensor& document_starts, const at::Tensor& wanted);

}  // namespace rhea
