// Scores models, for `rhea eval` and for the check of an export.
#pragma once

#include "rhea/eval/candidates.h"
#include "rhea/eval/scores/results.h"

namespace rhea {

class World;

// Loads one candidate at a time and runs its task. Adds the KL divergence from eval.teacher and, on rank 0, the reward, the win
// rate and the checks that the verdict weighs. A collective. Throws Error if nothing can score the responses, or if a signal
// came.
Results score_models(const EvalConfig& config, std::span<const Candidate> candidates, const World& world);

// Adds the columns of each example.
void add_details_of_data(const EvalConfig& config, std::span<const Candidate> candidates, Results& results);

// Writes the results to the folder, and prints them: one screen on a terminal, and the whole table elsewhere or with --verbose.
void report_results(const Results& results, const std::filesystem::path& folder);

}  // namespace rhea
