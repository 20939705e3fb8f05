// The head of a language model and its loss in one: cross entropy of (hidden weight^T) against labels, a block of tokens
// at a time, so that the [tokens, vocab] logits never exist as a whole.
#pragma once

#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

#include <cstdint>
#include <functional>

namespace rhea::ops {

// hidden [tokens, dim]; head [vocab, dim]; labels [tokens] int64. Returns the SUM of the cross
// entropies over labels != ignore_index: a fp32 scalar. Ignored labels cost no arithmetic and have no gradient; if all are, the
// loss is 0 and still part of the graph. Softmax in fp32. When gradients are recorded, both (that of weight in fp32) are computed
// here, and backward only scales them. Throws Error for a label outside [0, vocab).
at::Tensor linear_cross_entropy(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels,
                                std::int64_t ignore_index = -100);

// Returns the log-probability of each label, [tokens] fp32, and 0 for ignored labels. Backward recomputes the logits block by
// block, so each token may get its own gradient, as DPO and GRPO need. That costs one more matmul than linear_cross_entropy.
at::Tensor token_logprobs(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels,
                          std::int64_t ignore_index = -100);

// Loss parallelism: the head has only some rows of the vocabulary, and other ranks have the rest.
struct VocabularySlice {
  std::int64_t first = 0, total = 0;
  int ranks = 1;
  std::function<at::Tensor(const at::Tensor&)> all_gather = {};  // [...] -> [ranks, ...]
};

// The same results as above, on every rank, for two numbers of traffic per token. The gradient of `hidden` is a partial sum.
at::Tensor linear_cross_entropy(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels,
                                const VocabularySlice& slice, std::int64_t ignore_index = -100);
at::Tensor token_logprobs(const at::Tensor& hidden, const Weight& head, const at::Tensor& labels, const VocabularySlice& slice,
                          std::int64_t ignore_index = -100);

}  // namespace rhea::ops
