// What a GRPO run measures of its model besides the rewards.
#pragma once

#include "rhea/finetune/grpo/rollouts.h"

namespace rhea {

class FinetunePlan;
struct RunContext;

// Returns twice the length within which three quarters of the model's greedy responses to some training prompts end, but at most
// `most`. Sampled responses have a long tail of rambling, which takes most of a step's time. A collective.
std::int64_t measure_completion_limit(RunContext& run, const RolloutOptions& options, std::int64_t most);

// Returns the sum over the sampled tokens of the estimate of the KL divergence from the starting model that policy_gradients.h
// uses. A collective.
double measure_kl_sum(const FinetunePlan& plan, const Model& policy, std::span<const Rollout> batch, EngineOptions options);

}  // namespace rhea
