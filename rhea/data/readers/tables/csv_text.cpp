#include "rhea/data/readers/tables/csv_text.h"

#include "rhea/config/spec/column_kind.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {
namespace {

// A text that looks guarded already gets a further apostrophe, so that with_formula() leaves its own.
std::string with_formula_guard(const std::string& text) {
  const std::string bare = text.substr(std::min(text.find_first_not_of('\''), text.size()));
  const bool is_formula = trimmed(bare).find_first_of("=+-@") == 0;
  const bool is_number = bare.find_first_not_of("+-.0123456789") == std::string::npos && parse_number<double>(bare);
  return is_formula && !is_number ? "'" + text : text;
}

}  // namespace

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

// An apostrophe would make a spreadsheet leave an amount such as -1.299,00 out of its sums.
std::string without_formula(const std::string& text) {
  const bool is_signed_digits = text.find_first_not_of("+-.,0123456789") == std::string::npos && text.find_last_of("+-") == 0;
  return is_signed_digits && parse_amount(text) ? text : with_formula_guard(text);
}

// Files of earlier releases have the apostrophe before such amounts too.
std::string with_formula(const std::string& cell) {
  return cell.starts_with('\'') && with_formula_guard(cell.substr(1)) == cell ? cell.substr(1) : cell;
}

}  // namespace rhea
