// Translates the values in tool calls to JSON. They are written as JSON, as Python literals, or in Gemma 4's notation with bare
// keys.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rhea {

inline constexpr std::string_view kGemmaQuote = R"(<|"|>)";

// Both remove what they read from the front of `text`, and throw Error if it is malformed.
std::string take_literal(std::string_view& text);
// (key=value, ...) becomes an object.
std::string take_keyword_arguments(std::string_view& text);

// Returns nothing unless the whole text is one value.
std::optional<std::string> read_whole_literal(std::string_view text);

}  // namespace rhea
