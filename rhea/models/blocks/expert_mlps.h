// Runs the experts of a layer with their adapters.
#pragma once

#include "rhea/models/decoder_args.h"
#include "rhea/models/moe_linear.h"
#include "rhea/ops/experts/routed_experts.h"

#include <cstdint>
#include <span>

namespace rhea {

// Returns the experts that this rank has now. Adapters and biases are whole on every rank, and sliced here. Their
// gradients are zero elsewhere, so the sum over the ranks is the full gradient.
ops::ExpertWeights local_experts(const MoeLinear& gate_up, const MoeLinear& down, Gate activation);

// Tokens [rows, dim] are sorted by expert, and counts has the rows of each. Returns [rows, dim] in the same order.
at::Tensor run_sorted(const ops::ExpertWeights& experts, const ops::Recomputable& tokens, std::span<const std::int64_t> counts);

}  // namespace rhea
