// Decides about the columns that the user's column map does not mention.
#pragma once

namespace rhea {

struct DatasetConfig;

// If dataset.column_map takes the prompt from a column of the user's own, adds an empty entry for each column that would join
// that prompt by its name alone. In such a table, "context" or "system" may mean anything. Returns whether it has added any.
bool complete_column_map(DatasetConfig& dataset);

// Throws UsageError if a column "label" has only 0 and 1, and the run neither reads nor keeps it. It may mark bad responses.
void reject_unclear_labels(const DatasetConfig& dataset);

// Throws UsageError if the prompt's column is detected, and another one seems to hold a part of the question: a second prompt, a
// passage, or choices. One that only repeats what is trained on does not count.
void reject_unread_question(const DatasetConfig& dataset);

}  // namespace rhea
