// Gives the examples of a chat dataset all the answers that their records list. The tokenized chats have only the first.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

// Returns the task on `dataset` with each list as its example's reference. Without any list, a reference that is a JSON array
// stands for itself: the model has to write it.
Task with_answer_lists(Task task, const DatasetConfig& dataset);

}  // namespace rhea
