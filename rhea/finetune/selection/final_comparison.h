// What a run makes of its comparison: eval/, whether to train further, and the last screen.
#pragma once

#include "rhea/finetune/comparison/run_host.h"
#include "rhea/finetune/selection/best_weights.h"

namespace rhea {

// Prints result.answers responses of both models.
void print_held_out_answers(const Results& results, const RunModels& models, const HeldOutScorer& scorer);

// Adds the advice to the results of compare_run(), writes them, and returns the text to print.
std::string conclude_run(Results& results, const HeldOutScorer& scorer, BestWeights& best, bool has_searched);

}  // namespace rhea
