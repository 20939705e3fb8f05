// Scores models in `rhea eval` by the rewards that a GRPO run was trained with.
#pragma once

#include "rhea/config/eval_config.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/rewards.h"

#include <optional>
#include <span>

namespace rhea {

class SavedRuns;

// Returns eval.reward_command, or else the reward of the first GRPO run among eval.models, as eval.reward asks. Throws
// UsageError for a reference that the reward cannot use, or if eval.reward=true finds none.
std::optional<Reward> build_run_reward(const EvalConfig& config, const Task& task, SavedRuns& runs);

// Adds the score "reward" to each outcome of the task. A hosted model's response is its text, which continues no prompt of this
// tokenizer.
void add_reward_scores(const Reward& reward, const Task& task, const Tokenizer& tokenizer, std::span<Outcome> outcomes,
                       bool is_hosted);

// Returns the outcomes of a task whose reward plays episodes.
std::vector<Outcome> play_run_episodes(const Reward& reward, const Task& task, const Tokenizer& tokenizer, Model& model,
                                       const RunTaskOptions& options);

}  // namespace rhea
