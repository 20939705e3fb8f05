// Lets a table that `rhea predict` wrote, and the user has corrected, train as it is.
#pragma once

#include "rhea/core/json_view.h"

#include <span>

namespace rhea {

inline constexpr const char* kPredictedPrefix = "predicted_";

// Returns the record's columns that only describe a prediction, such as its confidence. None for any other record.
std::vector<std::string> prediction_columns(const JsonView& record);

// Returns the outputs, with predicted_NAME for those that the record lacks, or for all if they are all empty.
std::vector<std::string> labelled_columns(const JsonView& record, const std::vector<std::string>& outputs,
                                          bool fills_empty_rows = true);

bool has_predicted_response(const JsonView& record);
// Tells whether a note says that this column has a draft that was cut off. An empty or missing column may be meant too.
bool is_cut_off_column(const JsonView& record, std::string_view column);
// The note names a column of the user's choice, since nothing else tells it from one that was inserted later.
std::string cut_off_note(std::string_view column);
// Tells whether `rhea predict` has written this response. What else the record says of a call is then about an earlier one.
bool is_predicted_text(const JsonView& record, std::string_view text);

// Returns the name of the column with the reasoning of the prediction that has this note.
std::string reasoning_column_beside(std::string_view note);
// Does the same for the prediction in this column; empty if it is none.
std::string reasoning_column_of(const JsonView& record, std::string_view column);

bool has_predicted_column(const JsonView& record, const std::string& output);

// Returns the cells, without the apostrophe that has kept a predicted one from being a formula. A `response` that
// was cut off is empty.
std::vector<std::string> labelled_cells(const JsonView& record, std::span<const std::string> columns);

// Throws UsageError if a note says that a draft was cut off, and the column may or may not be that draft.
void reject_unplaced_draft(const JsonView& record, const std::string& column);

}  // namespace rhea
