// Evaluation in GRPO: the reward of greedy completions on held-out prompts, with or without reference answers.
#pragma once

#include "rhea/finetune/grpo/rewards.h"
#include "rhea/finetune/selection/recipe_metric.h"

namespace rhea {

struct RunContext;

// Returns the held-out metric reward. Metrics that compare with the references appear only with `has_references`; throws
// UsageError if [eval] asks for one without. If the reward function fails, `run` is saved as by score_rollouts(). `run` and
// `reward` must outlive the metric.
RecipeMetric reward_metric(const EvaluatorConfig& config, const Reward& reward, bool has_references, RunContext& run);

}  // namespace rhea
