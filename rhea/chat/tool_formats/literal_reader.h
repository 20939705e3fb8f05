// Translates the values in tool calls to JSON. They are written as JSON, as Python literals, or with bare keys and a template's
// own quotation mark.
#pragma once

#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace rhea {

inline std::size_t after_spaces(std::string_view text, std::size_t at) {
  return std::min(text.find_first_not_of(kSpaces, at), text.size());
}

// These three remove what they read from the front of `text`.
bool consume_mark(std::string_view& text, std::string_view mark);  // behind any white space
std::string_view take_before(std::string_view& text, std::string_view mark);
std::string take_literal(std::string_view& text, std::string_view quote = {}, int depth = 0);  // throws Error if it is malformed

// Returns nothing unless the whole text is one value.
std::optional<std::string> read_whole_literal(std::string_view text, std::string_view quote = {});

}  // namespace rhea
