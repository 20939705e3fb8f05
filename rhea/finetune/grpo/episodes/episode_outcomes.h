// Evaluates a model by its rewards, in a run and in `rhea eval`.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/episodes/episode_player.h"

namespace rhea {

// Plays every `stride`-th example of the task from `first` on, greedily. Each outcome has only the score "reward", which may be
// NaN, and its text is the transcript. A prompt that exceeds the context has no reward. Throws Error if the program fails.
std::vector<Outcome> play_task(Model& model, const Tokenizer& tokenizer, const Task& task, const Reward& reward,
                               const Environment& environment, const RunTaskOptions& options, std::int64_t first = 0,
                               std::int64_t stride = 1);

// Returns the outcomes of all ranks in the task's order, where each rank has played from its own number on. A collective.
std::vector<Outcome> gather_played(std::span<const Outcome> own, const Task& task, ProcessGroup& ranks);

// Models are compared on the same examples, so a null reward takes the mean of the others, with a warning. The mean is then that
// of the scored examples. Throws Error if all are null.
void fill_null_rewards(std::span<Outcome> outcomes);

}  // namespace rhea
