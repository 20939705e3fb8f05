// Evaluation in GRPO: the reward of greedy completions on held-out prompts, with or without reference answers.
#pragma once

#include "rhea/finetune/grpo/rewards.h"
#include "rhea/finetune/selection/recipe_metric.h"

namespace rhea {

struct RunContext;

// Returns the held-out metric reward. Metrics that compare with the references appear only with `has_references`; throws
// UsageError if [eval] asks for one without. If the reward function fails, `run` is saved and Error is thrown. `run` and
// `reward` must outlive the metric.
RecipeMetric reward_metric(const EvaluatorConfig& config, const Reward& reward, bool has_references, RunContext& run);
void check_reward_evaluation(const EvaluatorConfig& config, bool has_references);  // only throws that error

// Returns the rollout that a reward sees of example i of a task.
Rollout rollout_of(const Task& task, std::int64_t i, const Outcome& outcome, const Tokenizer& tokenizer, std::int64_t context);

// Sets the score "reward". Without references, it replaces all other scores.
void set_reward(Outcome& outcome, double reward, bool has_references);

}  // namespace rhea
