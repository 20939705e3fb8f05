// Validation and scores stay unweighted, and text files in a mixture have the weight 1. An example with the weight 0 is left out
// of the held-out split too. Clipping gives all clipped steps the same norm, which undoes the weights between small steps.
#include "rhea/train/objectives/label_weights.h"

#include "rhea/core/error.h"

namespace rhea {

at::Tensor label_weights(const Microbatch& microbatch) {
  if (microbatch.weights == nullptr) {
    return {};
  }
  microbatch.weights->is_read = true;
  return microbatch.weights->values;
}

double sum_of_weights(std::span<const Microbatch> microbatches) {
  double sum = 0;
  for (const Microbatch& microbatch : microbatches) {
    sum += microbatch.weights ? microbatch.weights->sum : 0;
  }
  return sum;
}

std::optional<double> dataset_mean_weight(std::span<const Microbatch> microbatches) {
  const std::string beginning = fmt::format("{{{:?}:", kMeanWeightColumn);
  for (const Microbatch& microbatch : microbatches) {
    if (microbatch.weights && !microbatch.examples.empty() && microbatch.examples.front().columns.starts_with(beginning)) {
      return microbatch.examples.front().number(kMeanWeightColumn);
    }
  }
  return std::nullopt;
}

void require_weights_read(const Microbatch& microbatch) {
  if (microbatch.weights != nullptr && !microbatch.weights->is_read) {
    fail_usage("dataset.weight_column is set, but this recipe's loss does not apply label_weights(). See rhea/train/README.md");
  }
}

}  // namespace rhea
