// Looks for what is wrong with a table's labels, and for those that the split must not take away.
#pragma once

#include "rhea/config/spec/table_spec.h"
#include "rhea/data/table/table_records.h"

namespace rhea {

// Names the first row of each likely typo and second spelling. Throws UsageError for a stray </think>, and
// for a word such as TODO in a column of a guessed kind.
void check_dirty_cells(const TableRecords& rows, const TableSpec& table);

// Throws UsageError if the labelling of a column may have stopped.
void reject_unfinished_columns(const TableRecords& rows, const TableSpec& table);

// For a table whose empty rows are answers. Throws UsageError if they are nearly all rows, or a block that chance cannot explain.
void reject_unlabelled_rows(const TableRecords& rows, const TableSpec& table);

// Returns the PromptHashes::prompt of each label that has so few that all could be held out.
std::vector<std::vector<std::uint64_t>> find_rare_labels(const TableRecords& rows, const TableSpec& table);

}  // namespace rhea
