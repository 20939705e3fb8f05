// dataset.weight_column in a step: gradients are divided by the dataset's mean weight, so that weights also count between
// steps. The reported loss is the weighted mean over the step's labels.
#pragma once

#include "rhea/train/microbatch.h"

#include <optional>
#include <span>

namespace rhea {

struct LabelWeights {
  at::Tensor values;     // [batch, seq] fp32
  double sum = 0;        // over the valid labels
  bool is_read = false;  // by label_weights()
};

// Returns 0 without weights.
double sum_of_weights(std::span<const Microbatch> microbatches);

// Returns the examples' kMeanWeightColumn, if there is an example that has it.
std::optional<double> dataset_mean_weight(std::span<const Microbatch> microbatches);

// Throws UsageError if a loss has ignored the microbatch's weights.
void require_weights_read(const Microbatch& microbatch);

}  // namespace rhea
