// Paired differences between the final models of different runs.
#pragma once

#include "cli/report/runs.h"

namespace rhea::cli::report {

// Compares each run with the first one that was evaluated on the same examples; the indices are those of runs. Leaves out a run
// whose primary metric is not the mean of its per-example scores, such as perplexity.
std::vector<Comparison> compare_runs(std::span<const Run> runs);

}  // namespace rhea::cli::report
