// Turns a head into an ordinary chat model, which any program runs without a grammar.
//
// The layers above the head's are cut off. A label's token gets its row of the head, and all other tokens get a very low logit.
// Its embedding is so large that no layer changes its direction, which is opposite to that of all usual states. That turns the
// lowest logit, the end token's, into the highest.
#pragma once

#include "rhea/finetune/classifier/discriminant.h"
#include "rhea/pretrained/pretrained.h"

namespace rhea {

// Its tensors apply to the residual stream divided by its root mean square.
struct FittedHead {
  std::int64_t depth = 0;
  Discriminant discriminant;
  at::Tensor mean;  // [dim], of those states
  at::Tensor root_mean_square;
};

// Throws UsageError if this cannot work for the model.
void require_classifier_base(const Pretrained& base);

// Returns the numbers of layers that are worth trying, ascending. Other programs can load the model with each.
std::vector<std::int64_t> candidate_depths(const Pretrained& base);

// Returns what the final norm multiplies by, [dim] float64.
at::Tensor final_norm_weight(const Pretrained& base);

// `labelled` is the base with the labels' tokens, from `first_token` on.
Pretrained with_label_head(Pretrained labelled, std::int64_t first_token, const FittedHead& head);

}  // namespace rhea
