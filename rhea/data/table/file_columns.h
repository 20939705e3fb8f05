// Finds a trained model's columns in another file, alike for training, `rhea eval` and `rhea predict`.
#pragma once

#include "rhea/config/spec/dataset_spec.h"

namespace rhea {

// Returns the file's column for each trained input, from dataset.inputs. Throws UsageError if they do not pair up.
std::vector<std::string> renamed_inputs(const std::vector<std::string>& given, const std::vector<std::string>& trained);

// Returns the file's column for each trained output, from dataset.outputs; none if those are another task's.
std::vector<std::string> renamed_outputs(const std::vector<std::string>& given, const std::vector<std::string>& trained);

// Returns the schema under the names that the dataset has for its columns.
TableSpec with_file_columns(const TableSpec& trained, const DatasetConfig& dataset);

// Tells whether a dataset that names no columns is a table of this schema. Data without its columns is another task. If only some
// are missing, reading it fails.
bool has_table_columns(const DatasetConfig& dataset, const TableSpec& trained);

// Tells whether the first record has the columns of dataset.column_map. Throws Error if it lacks a field of the prompt template.
bool has_mapped_columns(const DatasetConfig& dataset);

// Tells whether the columns that a dataset names stand for the trained ones: none is left out, and none replaces an output that
// the file has too.
bool names_table_columns(const DatasetConfig& dataset, const TableSpec& trained);

}  // namespace rhea
