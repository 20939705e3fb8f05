// Text and numbers as people read them on a terminal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace rhea {

// Escapes control characters other than line ends (\t, \x1b) and bytes that are not UTF-8 (\xff).
std::string printable(std::string_view text);

// Cuts the middle out of text longer than `most` bytes: "begin ... (N bytes) ... end". Valid UTF-8 stays valid.
std::string shortened(std::string text, std::size_t most);

// The text cut to `width` columns with "…" in the middle. UTF-8; one column a code point.
std::string elide_middle(std::string_view text, int width);

inline constexpr int kLineWidth = 100;  // of Rhea's output on a terminal, at most

// Returns the columns of the longest line. Color codes take none.
int widest_line(std::string_view text);

// Breaks lines of more than `width` columns at spaces, and indents the continuations. A word that is longer stays whole, and so
// does a `rhea` command that ends a line, so that it can be copied.
std::string wrapped(std::string_view text, int width);

std::string with_thousands(std::int64_t number);  // 6163712 -> "6,163,712"

inline double percent(std::int64_t part, std::int64_t whole) {
  return whole > 0 ? 100.0 * static_cast<double>(part) / static_cast<double>(whole) : 0.0;
}

}  // namespace rhea
