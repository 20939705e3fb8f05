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

bool is_task_of_classifier(const Task& task);

// Returns a labelled row of a classifier's prompt, up to its label. A long text is shortened.
std::string row_of_classifier_prompt(std::string_view text);

// Makes the task decode and score as the trained_table() of the dataset says, if it has one and is a table.
void set_table_decoding(Task& task, const ScoringConfig& scoring, const DatasetConfig& dataset, const Tokenizer& tokenizer);

// Scores the columns that dataset.output_kinds names by those kinds. The decoding stays. Throws UsageError for another column.
void declare_column_kinds(Task& task, const ScoringConfig& scoring, const DatasetConfig& dataset);

// Gives the examples the decoder's length limit. If it has none, they get `otherwise`, or else what their references need.
void set_row_limits(Task& task, const RowDecoder& decoder, std::optional<std::int64_t> otherwise = {});

// Returns the task as other programs run it.
Task without_constraints(Task task);

// The task must outlive the result.
RowPrompt row_prompt(const Task& task, const Example& example, const Tokenizer& tokenizer);

}  // namespace rhea
