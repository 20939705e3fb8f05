// Reads the columns of a record that dataset.columns and dataset.weight_column name.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/files/find_sources.h"

#include <string>

namespace rhea {

inline bool keeps_columns(const SourceOptions& options) {
  return !options.columns.empty() || !options.weight_column.empty();
}

// Returns a JSON object with the columns under the given names. Throws Error if the record lacks one.
std::string kept_columns(const JsonView& record, const SourceOptions& options);

// Returns 1 without a weight column. Throws Error unless the weight is a finite number of at least 0.
double record_weight(const JsonView& record, const std::string& weight_column);

// Reads a number, a boolean, or the text of either, as in a CSV cell. Throws Error for any other value.
double cell_number(const JsonView& cell);

}  // namespace rhea
