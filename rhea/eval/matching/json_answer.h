// Reads a response that is a JSON object or array, in a form in which equal values are equal texts.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

// The path and the JSON text of each scalar or empty container, such as items[].price and 2.5. Paths leave out the indices of
// arrays, so that a missing element does not make all later ones wrong.
using JsonFields = std::multiset<std::pair<std::string, std::string>>;

struct JsonAnswer {
  std::string canonical;          // with sorted keys, strings in NFC, and 1.0 as 1
  std::vector<std::string> keys;  // of the top level, sorted
  JsonFields fields;
};

// Returns nothing for invalid JSON, a scalar, a repeated key, or nesting deeper than 64 levels.
std::optional<JsonAnswer> read_json_answer(std::string_view text);

// Does the same for the row of a table, in which a null at the top level equals a missing key.
std::optional<JsonAnswer> read_json_cells(std::string_view text);

}  // namespace rhea
