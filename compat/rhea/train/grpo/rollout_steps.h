// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/finetune/grpo/rollout_steps.h"

namespace rhea {

// Returns the mean reward of greedy completions as a validation objective; its loss is the negative. The arguments must outlive
// it.
Objective held_out_reward(RunContext& run, const RolloutOptions& options, const Reward& reward);

}  // namespace rhea
