#include "rhea/data/readers/tables/csv_text.h"

#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {

// Semicolons and tabs are always quoted: they separate cells in some spreadsheets, where a formula could follow them.
std::string csv_cell(std::string_view text, char separator) {
  if (text.find_first_of(std::string(",;\t\"\r\n") + separator) == std::string_view::npos && text == trimmed(text)) {
    return std::string(text);
  }
  std::string quoted = "\"";
  for (const char byte : text) {
    quoted.append(byte == '"' ? 2 : 1, byte);
  }
  return quoted + "\"";
}

// A text that looks guarded already gets a further apostrophe, so that with_formula() leaves its own.
std::string without_formula(const std::string& text) {
  const std::string bare = text.substr(std::min(text.find_first_not_of('\''), text.size()));
  const bool is_formula = trimmed(bare).find_first_of("=+-@") == 0;
  const bool is_number = bare.find_first_not_of("+-.0123456789") == std::string::npos && parse_number<double>(bare);
  return is_formula && !is_number ? "'" + text : text;
}

std::string with_formula(const std::string& cell) {
  return cell.starts_with('\'') && without_formula(cell.substr(1)) == cell ? cell.substr(1) : cell;
}

}  // namespace rhea
