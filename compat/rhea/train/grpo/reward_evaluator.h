// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/finetune/grpo/rewards.h"
#include "rhea/train/evaluation/build_evaluator.h"

namespace rhea {

// As build_evaluator(), with the reward as the primary metric. Metrics that compare with the references appear only with
// `has_references`. `reward` must outlive the evaluator.
std::shared_ptr<Evaluator> build_reward_evaluator(GrpoConfig config, const Pretrained& base, RunContext& run,
                                                  const Reward& reward, bool has_references);

}  // namespace rhea
