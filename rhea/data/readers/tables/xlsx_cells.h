// The text of a worksheet's cells (ECMA-376, SpreadsheetML).
#pragma once

#include <string>
#include <string_view>

namespace rhea {

// kDecorated: currencies, units, padding and rounding, which are not applied.
enum class NumberStyle { kPlain, kPercent, kDate, kTime, kDecorated };

// `code` is the format string of a custom format; empty for a built-in one.
NumberStyle classify_number_format(int id, std::string_view code);

// Writes numbers with the 15 digits that spreadsheets show, and dates and times in ISO 8601.
std::string format_cell_number(double value, NumberStyle style, bool uses_1904_dates);

// Decodes the _x000D_ escapes of ASCII characters.
std::string unescape_cell_text(std::string_view text);

}  // namespace rhea
