// dataset.weight_column in a step: the loss is the weighted mean over the step's labels.
#pragma once

#include "rhea/parallel/layout.h"
#include "rhea/train/microbatch.h"

#include <span>

namespace rhea {

struct LabelWeights {
  at::Tensor values;     // [batch, seq] fp32
  double sum = 0;        // over the valid labels
  bool is_read = false;  // by label_weights()
};

// Returns 0 without weights.
double sum_of_weights(std::span<const Microbatch> microbatches);

// Returns the factor that turns a weighted sum divided by `labels`, the step's valid labels, into the weighted mean. A collective
// if the microbatches have weights, and else 1.
double weight_normalization(std::span<const Microbatch> microbatches, const Layout& layout, std::int64_t labels);

// Throws UsageError if a loss has ignored the microbatch's weights.
void require_weights_read(const Microbatch& microbatch);

}  // namespace rhea
