#include "rhea/models/experts.h"

#include "rhea/models/blocks/expert_mlps.h"

namespace rhea {

at::Tensor Experts::compute(const ops::Recomputable& tokens, std::span<const std::int64_t> counts) const {
  const ops::ExpertWeights weights{
      .experts = std::ssize(counts), .gate_up = {.parts = {w1->weight(), w3->weight()}}, .down = {.parts = {w2->weight()}}};
  return run_sorted(weights, tokens, counts);
}

}  // namespace rhea
