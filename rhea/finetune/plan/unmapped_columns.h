// Keeps a column out of the prompt that the user's column map does not mention.
#pragma once

namespace rhea {

struct DatasetConfig;

// Throws UsageError if dataset.column_map takes the prompt from a column of the user's own, and another column would join that
// prompt by its name alone. In such a table, "context" or "system" may mean anything.
void reject_unmapped_prompt_columns(const DatasetConfig& dataset);

}  // namespace rhea
