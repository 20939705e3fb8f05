// How evaluation asks a table model.
#pragma once

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/eval/tasks/task.h"

namespace rhea {

struct TableTask {
  TableSpec table;
  RowDecoder decoder;
  std::string text_before_row = {};  // that the chat template writes
  std::string text_after_row = {};
};

// Makes the task decode and score as the model's table says, if it has one and the dataset is a table.
void set_table_decoding(Task& task, const ScoringConfig& scoring, const std::optional<TableSpec>& table,
                        const DatasetConfig& dataset, const Tokenizer& tokenizer);

// Returns the task as other programs run it.
Task without_constraints(Task task);

// Returns a decoded prompt without what the chat template has added. Text that it does not recognize as such stays.
std::string_view row_of_prompt(const TableTask& task, std::string_view prompt);

}  // namespace rhea
