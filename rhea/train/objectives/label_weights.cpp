#include "rhea/train/objectives/label_weights.h"

#include "rhea/core/error.h"
#include "rhea/distributed/process_group.h"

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

double weight_normalization(std::span<const Microbatch> microbatches, const Layout& layout, std::int64_t labels) {
  if (microbatches.empty() || microbatches.front().weights == nullptr || labels == 0) {
    return 1;
  }
  const double own = sum_of_weights(microbatches);
  const double sum = all_reduce(*layout.ranks, own, ReduceOp::kSum) / static_cast<double>(layout.model_parallel_size());
  return static_cast<double>(labels) / sum;
}

void require_weights_read(const Microbatch& microbatch) {
  if (microbatch.weights != nullptr && !microbatch.weights->is_read) {
    fail_usage("dataset.weight_column is set, but this recipe's loss does not apply label_weights(). See docs/recipes.md");
  }
}

}  // namespace rhea
