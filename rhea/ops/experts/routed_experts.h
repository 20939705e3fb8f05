// The experts of a mixture on a CPU: gate, up, activation and down as one operation, with one parallel region per pass.
//
// A task is one expert with all its tokens. An expert with more work than a thread's share runs before the region, on all
// threads. A token's outputs are summed in the order of its choices, so no result depends on the threads. Backward keeps only
// gate and up: the gradient of a routing weight follows from the hidden values.
#pragma once

#include "rhea/ops/experts/gated.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/low_rank.h"
#include "rhea/ops/weight.h"

#include <optional>
#include <vector>

namespace rhea::ops {

// A linear layer of each expert. The parts of its output have one shape, [experts, out, in] or [experts * out, in].
struct StackedProjection {
  std::vector<Weight> parts;
  std::optional<LowRank> adapter = {};  // down [experts, rank, in] and up [experts, parts * out, rank]; no dropout or DoRA
  std::vector<at::Tensor> biases = {};  // [experts, out] for each part; empty: none
};

struct ExpertWeights {
  std::int64_t experts = 0;
  StackedProjection gate_up;
  StackedProjection down;
  GatedActivation activation = GatedActivation::kSilu;
};

// Tells whether routed_experts() takes these activations.
bool has_routed_experts(const at::Tensor& x);

// X is [..., dim]. `chosen` (int64) and `weights` (fp32) are [..., top_k]. Returns the weighted sum of each token's
// experts, in the shape and dtype of x. An expert without tokens gets a zero gradient.
at::Tensor routed_experts(const Recomputable& x, const ExpertWeights& experts, const at::Tensor& chosen,
                          const at::Tensor& weights);

}  // namespace rhea::ops
