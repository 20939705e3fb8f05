// The checks of a task whose prompts have pictures.
#pragma once

#include "rhea/eval/tasks/task.h"

namespace rhea {

bool has_pictures(const Task& task, const Tokenizer& tokenizer);

// Returns the task with another of its pictures in place of each one. Throws Error if it has only one.
Task with_shuffled_pictures(Task task, const Tokenizer& tokenizer);

// Decides for each scored example with pictures whether it repeats the training data: it does if that has the pixels of all of
// them.
void mark_trained_pictures(const Task& training, const Task& scored, std::vector<bool>& is_copy);

}  // namespace rhea
