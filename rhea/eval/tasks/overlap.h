// The overlap of a task with the training data, by the rules of tokenizers/overlap/near_copies.h.
#pragma once

#include "rhea/eval/tasks/task.h"

namespace rhea {

// Tells for each scored example whether `training` has a copy or a near copy of it. The tasks may differ in kind, but both must
// have this tokenizer's tokens. A pair counts by its chosen response.
std::vector<bool> find_near_copies(const Task& training, const Task& scored, const Tokenizer& tokenizer);

// Marks the scored rows that a classifier's prompt shows with their labels. They need not be training rows.
void mark_rows_of_prompt(const Task& training, const Task& scored, std::vector<bool>& is_seen);

}  // namespace rhea
