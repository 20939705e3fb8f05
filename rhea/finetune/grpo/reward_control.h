// The control of a reward: what it pays when each example gets the responses that the model wrote for another one. A model that
// ignores its input ties with its control. So does every model under a reward that ignores the example, such as one for a format.
#pragma once

#include "rhea/finetune/grpo/rewards.h"
#include "rhea/finetune/selection/recipe_metric.h"

namespace rhea {

// Returns null unless the metric is a reward_metric().
const Reward* reward_of(const RecipeMetric& metric);

// Returns the control's outcomes in the task's order, as `outcomes` are, with the score "reward". Null rewards get the floor of
// both (reward_floor.h) without a warning, also if all are null. A single example keeps its own response.
//
// `model` is null for a hosted one. Episodes need it, because they are played again, and task.origin->dataset. Runs on
// one rank, without collectives. Throws Error if the program fails.
std::vector<Outcome> score_borrowed_responses(const Reward& reward, const Task& task, const Tokenizer& tokenizer,
                                              std::span<const Outcome> outcomes, Model* model, const RunTaskOptions& options);

// Does the same with one response for all: the best that the model wrote for the commonest reference. Returns none for episodes,
// or if no reference recurs.
std::vector<Outcome> score_constant_response(const Reward& reward, const Task& task, const Tokenizer& tokenizer,
                                             std::span<const Outcome> outcomes, bool is_hosted);

}  // namespace rhea
