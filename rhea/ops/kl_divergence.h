// The KL divergence between the predictions of two language model heads, a block of tokens at a time, so that the
// [tokens, vocab] logits never exist as a whole.
#pragma once

#include "rhea/ops/weight.h"

#include <ATen/core/Tensor.h>

namespace rhea::ops {

// The logits hidden head^T.
struct LazyLogits {
  at::Tensor hidden;  // [tokens, dim]
  Weight head;        // [vocab, dim]
};

struct KlOptions {
  bool is_reverse = false;  // the loss is KL(student, teacher); else KL(teacher, student)
  double temperature = 1;   // divides both logits
};

struct KlDivergence {
  at::Tensor loss;              // fp32 scalar with the student's gradients: the sum of one of the next two
  at::Tensor forward, reverse;  // [tokens] fp32 without gradients; 0 where the mask is false
};

// Computes the divergences of the tokens where mask [tokens] bool is true. The two dims may differ. So may the vocabulary sizes,
// which models pad differently: both softmaxes, in fp32, run over the smaller one. When gradients are recorded, they are computed
// here, and backward only scales them.
KlDivergence linear_kl_divergence(const LazyLogits& student, const LazyLogits& teacher, const at::Tensor& mask,
                                  const KlOptions& options);

}  // namespace rhea::ops
