// Advice for a record whose fields match no known schema.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/sample_formats/column_map.h"

#include <array>

namespace rhea {

// Returns sentences to append to an error, beginning with ". ". Where possible they end with a dataset.column_map, quoted for the
// shell. `offers_text`: the record may also be read as plain text or as a table, for which dataset.inputs is proposed.
std::string column_map_advice(const JsonView& record, const ColumnMap& columns, bool offers_text);

// Returns the same for a record without a chosen and a rejected response, or nothing if no names suggest them.
std::string preference_advice(const JsonView& record, const ColumnMap& columns);

// Unpaired preferences (KTO) mark each response as good or bad.
inline constexpr auto kPreferenceLabelNames = std::to_array<std::string_view>({"label", "kto_tag"});
// Returns that mark, if the record has one that is true or false.
std::optional<bool> preference_label(const JsonView& record);
// Returns the field that it is read from; empty if there is none.
std::string_view preference_label_field(const JsonView& record);

// Tells whether the name is that of an id, a date, a URL or the like.
bool is_metadata_field(std::string_view name);

}  // namespace rhea
