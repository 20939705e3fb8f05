#include "rhea/ops/sinks.h"

#include "rhea/core/error.h"

#include <ATen/TensorOperators.h>

namespace rhea::ops {

void check_sinks(const at::Tensor& sinks, const at::Tensor& query) {
  if (sinks.defined() && (sinks.dim() != 1 || sinks.size(0) != query.size(-2) || sinks.scalar_type() != at::kFloat)) {
    fail("attention: expected sinks [{}] in fp32, got {} {}", query.size(-2), c10::str(sinks.sizes()),
         c10::toString(sinks.scalar_type()));
  }
}

// ATen would split the sum of a single head among its threads, but never a cumulative sum.
at::Tensor sink_gradient(const at::Tensor& probabilities, const at::Tensor& output, const at::Tensor& grad_output) {
  const at::Tensor of_queries = (output.to(probabilities.scalar_type()) * grad_output).sum(-1) * probabilities;
  return of_queries.flatten(0, -2).t().cumsum(1).select(1, -1).neg().to(at::kFloat);
}

}  // namespace rhea::ops
