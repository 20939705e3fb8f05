// Finds the dataset's records behind the examples of a task.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/eval/scores/mistakes_sheet.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

// Returns each example's record with all of its columns, as a JSON object, or empty where it is not in `dataset`. Returns none
// for a task without responses, and for chats that are not small and local.
std::vector<SourceRecord> records_of_examples(const Task& task, const DatasetConfig& dataset, const Tokenizer& tokenizer);

}  // namespace rhea
