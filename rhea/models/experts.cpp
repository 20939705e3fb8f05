#include "rhea/models/experts.h"

#include "rhea/models/blocks/block.h"
#include "rhea/ops/grouped_linear.h"

namespace rhea {

at::Tensor Experts::compute(const ops::Recomputable& tokens, std::span<const std::int64_t> counts) const {
  return compute_experts(*this, Gate::kSilu, tokens, counts);
}

at::Tensor compute_experts(const Experts& experts, Gate activation, const ops::Recomputable& tokens,
                           std::span<const std::int64_t> counts) {
  const at::Tensor gate = ops::grouped_linear(tokens, experts.w1->weight(), counts);
  const at::Tensor up = ops::grouped_linear(tokens, experts.w3->weight(), counts);
  return ops::grouped_linear(apply_gate(activation, gate, up), experts.w2->weight(), counts);
}

}  // namespace rhea
