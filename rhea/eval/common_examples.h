// Compares runs on the examples that all of them held out, although their columns or files differ.
#pragma once

#include "rhea/eval/candidates.h"

namespace rhea {

// Tells whether the runs' held-out examples have to be matched by content. The configs are those of on_validation_sets().
bool have_own_splits(std::span<const EvalConfig> configs);

// Cuts the tasks down to their common examples, in one order, and to at most `most` (0: all). `datasets` are those of the tasks.
// Throws UsageError if there is none.
void keep_common_examples(std::vector<Candidate>& candidates, std::span<const DatasetConfig> datasets, std::int64_t most);

}  // namespace rhea
