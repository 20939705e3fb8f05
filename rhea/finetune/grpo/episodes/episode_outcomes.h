// Evaluates a model by its rewards, in a run and in `rhea eval`.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/episodes/episode_player.h"

namespace rhea {

struct PlayOptions {
  std::int64_t first = 0;  // every `stride`-th example is played from this one on
  std::int64_t stride = 1;
  EpisodeScript script = {};  // its groups count those examples
};

struct PlayedTask {
  std::vector<Outcome> outcomes = {};
  std::vector<std::vector<ResponseTokens>> responses = {};  // of each outcome, by turn
};

// Plays the task greedily. An outcome's text is the transcript, and its score "reward" may be NaN, as for a prompt that exceeds
// the context. An episode that has timed out is marked with kUnscored. Throws Error if the program fails.
PlayedTask play_task(Model& model, const Tokenizer& tokenizer, const Task& task, const Reward& reward,
                     const Environment& environment, const RunTaskOptions& options, const PlayOptions& play = {});

// Returns the outcomes of all ranks in the task's order, where each rank has played from its own number on. A collective.
std::vector<Outcome> gather_played(std::span<const Outcome> own, const Task& task, ProcessGroup& ranks);

}  // namespace rhea
