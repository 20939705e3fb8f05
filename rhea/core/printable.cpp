#include "rhea/core/printable.h"

#include "rhea/core/utf8.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

namespace rhea {
namespace {

void append_escaped(std::string_view bytes, std::string& text) {
  for (const char c : bytes) {
    text += c == '\t' ? "\\t" : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
}

void append_valid(std::string_view run, std::string& text) {
  for (std::size_t i = 0; i < run.size(); ++i) {
    const auto byte = static_cast<unsigned char>(run[i]);
    const bool is_c1 = byte == 0xC2 && static_cast<unsigned char>(run[i + 1]) < 0xA0;  // U+0080 to U+009F
    if (is_c1) {
      append_escaped(run.substr(i++, 2), text);
    } else if ((byte < 0x20 && byte != '\n') || byte == 0x7F) {
      append_escaped(run.substr(i, 1), text);
    } else {
      text += run[i];
    }
  }
}

// The first `count` code points.
std::string_view first_columns(std::string_view text, int count) {
  std::size_t end = 0;
  while (end < text.size() && (continues_character(text[end]) || count-- > 0)) {
    ++end;
  }
  return text.substr(0, end);
}

}  // namespace

std::string printable(std::string_view text) {
  std::string shown;
  for_each_utf8_run(
      text, [&](std::string_view run, bool is_valid) { is_valid ? append_valid(run, shown) : append_escaped(run, shown); });
  return shown;
}

std::string shortened(std::string text, std::size_t most) {
  if (text.size() <= most) {
    return text;
  }
  std::size_t begin = most - most / 4, end = text.size() - most / 4;
  while (begin > 0 && continues_character(text[begin])) {
    --begin;
  }
  while (end < text.size() && continues_character(text[end])) {
    ++end;
  }
  return text.replace(begin, end - begin, fmt::format(" ... ({} bytes) ... ", end - begin));
}

std::string elide_middle(std::string_view text, int width) {
  const int length = static_cast<int>(std::count_if(text.begin(), text.end(), std::not_fn(continues_character)));
  if (length <= width) {
    return std::string(text);
  }
  if (width <= 0) {
    return "";
  }
  const int front = width / 2, back = width - 1 - front;
  return fmt::format("{}…{}", first_columns(text, front), text.substr(first_columns(text, length - back).size()));
}

int widest_line(std::string_view text) {
  int widest = 0;
  int columns = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\033') {
      i = std::min(text.find('m', i), text.size());
    } else if (text[i] == '\n') {
      columns = 0;
    } else if (!continues_character(text[i])) {
      widest = std::max(widest, ++columns);
    }
  }
  return widest;
}

namespace {

// Returns the length of the next piece that is not broken, with the spaces before it. Columns, which two spaces separate, stay
// whole if they are short.
std::size_t unbroken_length(std::string_view line, bool starts_clause) {
  constexpr std::size_t kShortColumn = 60;
  const std::size_t begin = std::min(line.find_first_not_of(' '), line.size());
  if (starts_clause && line.substr(begin).starts_with("rhea ") && line.find(". ") == std::string_view::npos) {
    return line.size();
  }
  const std::size_t column_end = std::min(line.find("  ", begin), line.size());
  return begin >= 2 && column_end <= kShortColumn ? column_end : std::min(line.find(' ', begin), line.size());
}

std::string wrapped_line(std::string_view line, int width) {
  constexpr std::string_view kIndent = "    ";
  std::string result;
  int columns = 0;
  while (!line.empty()) {
    std::string_view piece = line.substr(0, unbroken_length(line, result.ends_with(':') || result.ends_with(" or")));
    line.remove_prefix(piece.size());
    if (columns > 0 && columns + widest_line(piece) > width) {
      piece.remove_prefix(std::min(piece.find_first_not_of(' '), piece.size()));
      result += '\n';
      result += kIndent;
      columns = static_cast<int>(kIndent.size());
    }
    result += piece;
    columns += widest_line(piece);
  }
  return result;
}

}  // namespace

std::string wrapped(std::string_view text, int width) {
  std::string result;
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    result += wrapped_line(text.substr(0, end), width) + '\n';
    text.remove_prefix(end + 1);
  }
  return result + wrapped_line(text, width);
}

std::string with_thousands(std::int64_t number) {
  std::string text = std::to_string(number);
  const std::size_t first_digit = number < 0 ? 1 : 0;
  for (std::size_t place = text.size(); place > first_digit + 3; place -= 3) {
    text.insert(place - 3, 1, ',');
  }
  return text;
}

}  // namespace rhea
