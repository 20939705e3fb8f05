// What a run reports at its end: base against tuned, and whether to train further.
#pragma once

#include "rhea/eval/general/general_answers.h"
#include "rhea/finetune/selection/best_weights.h"
#include "rhea/finetune/selection/shipped_answers.h"

namespace rhea {

// Writes eval/ from the latest scores and those of the base, and returns the text to print.
std::string final_comparison(const HeldOutScorer& scorer, BestWeights& best, const ShippedAnswers& answers,
                             const GeneralAnswers& general, bool has_searched);

}  // namespace rhea
