// eval.reliable_examples: what the length search does not conclude from a few held-out examples. Defined in length_search.cpp.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/selection/model_selection.h"

namespace rhea {

// Tells whether most tokens or many answers are right, so that the few wrong ones decide the scores.
bool has_noisy_scores(const EvalEntry& entry);

// Tells whether the last weights are often right, and behind the best by less than a standard error on so many examples. They
// have had the decay, so they are then likelier to be the better ones.
bool is_within_noise_of_best(const EvalEntry& last, const EvalEntry& best, std::int64_t examples);

// Tells whether greedy decoding must give every reference, and their mean probability is at least this high.
bool are_learned(std::span<const Outcome> outcomes, double probability);

}  // namespace rhea
