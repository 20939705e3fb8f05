// How evaluation constrains the responses of a table model, as `rhea predict` does.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/config/task_config.h"

namespace rhea {

class Tokenizer;

// The outputs that a model can only copy from a row, and what the chat template writes around the row.
struct CopiedColumns {
  std::vector<std::string> names;
  std::string text_before_row;
  std::string text_after_row;
};

// Sets the members without a key, if the dataset is a table and the model has one.
void set_table_decoding(TaskConfig& task, const std::optional<TableSpec>& table, const DatasetConfig& dataset,
                        const Tokenizer& tokenizer);

CopiedColumns copied_columns(const TaskConfig& task);

// Returns a decoded prompt without what the chat template has added. Text that it does not recognize as such stays.
std::string_view row_of_prompt(const CopiedColumns& copies, std::string_view prompt);

}  // namespace rhea
