// How evaluation constrains the responses of a table model, as `rhea predict` does.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/task_config.h"

namespace rhea {

class Tokenizer;

// Sets the members without a key from dataset.table_schema.
void set_table_decoding(TaskConfig& task, const DatasetConfig& dataset, const Tokenizer& tokenizer);

// Returns a decoded prompt without what the chat template has added. Text that it does not recognize as such stays.
std::string_view row_of_prompt(const TaskConfig& task, std::string_view prompt);

}  // namespace rhea
