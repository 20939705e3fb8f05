// Writes the cells of a CSV file.
#pragma once

#include <string>
#include <string_view>

namespace rhea {

std::string csv_cell(std::string_view text, char separator = ',');

// Puts an apostrophe before a response that a spreadsheet would run as a formula.
std::string without_formula(const std::string& text);
// Takes such an apostrophe away again.
std::string with_formula(const std::string& cell);

}  // namespace rhea
