// Derives the schema of a table from its rows.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/data/loader/data_loader_options.h"
#include "rhea/data/table/table_records.h"

#include <set>
#include <span>

namespace rhea {

// An output "*" stands for all other columns. Types and nulls, and so the tokens, depend on all rows. Closed sets, required and
// copied columns, which constrain decoding, do not depend on the rows whose PromptHashes::prompt is in `held_out`.
// Throws UsageError for a column that is missing or named twice.
TableSpec derive_table_spec(const DatasetConfig& dataset, const std::set<std::uint64_t>& held_out = {});

// The first returns the schema that a trained model has put into `dataset`, or else derives one from all rows. The second derives
// a run's, whose closed sets know only the documents that a loader with `training` reads. Both throw UsageError if a file lacks a
// column.
TableSpec table_spec_of(const DatasetConfig& dataset);
TableSpec trained_table_spec(const DatasetConfig& dataset, const Corpora& corpora, const DataLoaderOptions& training);

// Throws UsageError if a file lacks a column. JSON records may leave out their empty outputs.
void require_table_columns(const TableRecords& rows, const TableSpec& schema);

// Returns the input columns that have no value in any row.
std::vector<std::string> empty_inputs(const TableRecords& rows, const TableSpec& schema);

// Returns the closed outputs with those of their values that no row has.
std::vector<OutputColumn> unseen_labels(const TableRecords& rows, const TableSpec& schema);

// Replaces "*" by all other columns.
std::vector<std::string> expand_outputs(const TableRecords& rows, const DatasetConfig& dataset);

}  // namespace rhea
