// Linear layers that read the same input, such as the q, k and v projections.
#pragma once

#include "rhea/ops/linear.h"

#include <span>
#include <vector>

namespace rhea::ops {

// The arguments of linear().
struct Projection {
  Weight weight;
  at::Tensor bias = {};
  const LowRank* addition = nullptr;
};

// Returns linear(x, ...) for each projection, bit for bit. On a CPU, all of them and their adapters share one parallel region in
// forward and one in backward, and the gradient of x is summed before it is rounded.
std::vector<at::Tensor> fused_linear(const Recomputable& x, std::span<const Projection> projections);

}  // namespace rhea::ops
