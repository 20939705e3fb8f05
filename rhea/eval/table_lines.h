// Constrains and scores a table model that writes lines (data/table/response_lines.h).
#pragma once

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/eval/tasks/task.h"
#include "rhea/inference/grammar/lines_shape.h"

namespace rhea {

// Returns what table_spec_response_schema() enforces in JSON.
LinesShape lines_shape_of(const TableSpec& table);

// If the dataset's model writes lines, gives the task the references and labels that it would have in JSON. Its tokens stay.
// A task that templates have made has no corpora.
void score_lines_as_json(Task& task, const ScoringConfig& scoring, const DatasetConfig& dataset, const Corpora& corpora,
                         const Tokenizer& tokenizer);

// Returns the table of such a task; else null.
std::shared_ptr<const TableSpec> table_of_lines(const Task& task);

// Returns a response as it is scored: as JSON, if it is complete lines of such a task.
std::string scored_response(const Task& task, const std::string& response, bool is_cut_off);

}  // namespace rhea
