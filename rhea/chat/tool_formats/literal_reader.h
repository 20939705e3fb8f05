// Translates the values in tool calls to JSON. They are written as JSON, as Python literals, or in Gemma 4's notation with bare
// keys.
#pragma once

#include "rhea/core/error.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace rhea {

inline constexpr std::string_view kGemmaQuote = R"(<|"|>)";
inline constexpr std::string_view kFunctionGemmaQuote = "<escape>";

// Reads from the front of a text.
class TextCursor {
 public:
  explicit TextCursor(std::string_view text) : text_(text) {}

  std::string_view& rest() { return text_; }

  bool consume(std::string_view marker) {
    const std::size_t start = std::min(text_.find_first_not_of(kSpaces), text_.size());
    const bool is_there = text_.substr(start).starts_with(marker);
    text_.remove_prefix(is_there ? start + marker.size() : 0);
    return is_there;
  }

  std::string_view take(std::size_t length) {
    const std::string_view taken = text_.substr(0, length);
    text_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view take_until(std::string_view marker) { return take(text_.find(marker)); }

  void expect(std::string_view marker) {
    if (!consume(marker)) {
      fail("a tool call lacks {}", marker);
    }
  }

 private:
  std::string_view text_;
};

// Both remove what they read from the front of `text`, and throw Error if it is malformed.
std::string take_literal(std::string_view& text);
// (key=value, ...) becomes an object.
std::string take_keyword_arguments(std::string_view& text);

// Returns nothing unless the whole text is one value.
std::optional<std::string> read_whole_literal(std::string_view text);

}  // namespace rhea
