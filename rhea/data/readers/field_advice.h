// Advice for the end of messages about rows without the field that is needed.
#pragma once

#include "rhea/core/json_view.h"
#include "rhea/data/files/find_sources.h"

#include <span>
#include <string>

namespace rhea {

// For a row without its text field. Begins with ". ".
std::string text_field_advice(std::span<const std::string> fields, std::string_view text_field_option);

// For what may not be a row: an object around the array of rows, or a line of a CSV file with another separator. Begins with ".
// "; empty if it looks like a row.
std::string layout_advice(const JsonView& row);

// For a CSV file whose first line has one name. Begins with ". "; empty if that name contains no other separator.
std::string separator_advice(std::string_view name);

}  // namespace rhea
