// Advice for a record whose fields match no known schema.
#pragma once

#include "rhea/core/json_view.h"

namespace rhea {

// Returns sentences to append to an error, beginning with ". ". Where possible they end with a dataset.column_map, quoted for the
// shell.
std::string column_map_advice(const JsonView& record);

// Tells whether the name is that of an id, a date, a URL or the like.
bool is_metadata_field(std::string_view name);

}  // namespace rhea
