#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rhea {

// Respells what Python prints for dicts, lists, tuples, strings, numbers, booleans and None as JSON; JSON stays as it is.
// Returns nothing for any other word, or an unfinished string. A JSON parser has to check the nesting.
std::optional<std::string> python_literal_as_json(std::string_view text);

}  // namespace rhea
