#include "rhea/hub/bodies/python_literal.h"

#include "rhea/core/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

namespace rhea {
namespace {

// Each of these functions takes a token from the beginning of `rest`, and tells whether it was valid.

bool respell_long_escape(std::string_view& rest, std::string& json) {
  constexpr std::size_t kDigits = 8;
  constexpr std::uint32_t kFirstPair = 0x10000;
  std::uint32_t code = 0;
  const std::string digits(rest.substr(0, kDigits));
  const char* const end = digits.data() + digits.size();
  if (digits.size() < kDigits || std::from_chars(digits.data(), end, code, 16).ptr != end) {
    return false;
  }
  rest.remove_prefix(kDigits);
  json += fmt::format("\\u{:04x}\\u{:04x}", 0xD800 + ((code - kFirstPair) >> 10), 0xDC00 + (code & 0x3FF));
  return code >= kFirstPair && code <= 0x10FFFF;
}

bool respell_escape(std::string_view& rest, std::string& json) {
  const char kind = rest.front();
  rest.remove_prefix(1);
  switch (kind) {
    case 'U': return respell_long_escape(rest, json);
    case 'x': json += "\\u00"; return true;
    case '\'': json += kind; return true;
    default: json += {'\\', kind}; return true;
  }
}

bool respell_string(std::string_view& rest, std::string& json) {
  const char quote = rest.front();
  rest.remove_prefix(1);
  json += '"';
  for (std::size_t end = 0; (end = rest.find_first_of("\\'\"")) != std::string_view::npos;) {
    const char mark = rest[end];
    json += rest.substr(0, end);
    rest.remove_prefix(end + 1);
    if (mark == quote) {
      json += '"';
      return true;
    }
    if (mark != '\\') {
      json += mark == '"' ? "\\\"" : "'";
    } else if (rest.empty() || !respell_escape(rest, json)) {
      return false;
    }
  }
  return false;
}

bool respell_word(std::string_view& rest, std::string& json) {
  const std::string_view word = rest.substr(0, rest.find_first_of(",:)]} \t\r\n"));
  rest.remove_prefix(word.size());
  if (word == "None" || word == "null" || word == "nan" || word == "NaN") {
    json += "null";
  } else if (word == "True" || word == "true") {
    json += "true";
  } else if (word == "False" || word == "false") {
    json += "false";
  } else {
    json += rest.starts_with(':') ? fmt::format("\"{}\"", word) : std::string(word);  // a key, as in logit_bias
    return parse_number<double>(word).has_value();
  }
  return true;
}

bool respell_token(std::string_view& rest, std::string& json) {
  const char first = rest.front();
  if (first == '"' || first == '\'') {
    return respell_string(rest, json);
  }
  if (std::string_view("{}[](),: \t\r\n").find(first) == std::string_view::npos) {
    return respell_word(rest, json);
  }
  rest.remove_prefix(1);
  if (first == '(') {
    json += '[';
  } else if (first == ')') {
    json += ']';
  } else if (first != ',' || !rest.starts_with(')')) {
    json += first;
  }
  return true;
}

}  // namespace

std::optional<std::string> python_literal_as_json(std::string_view text) {
  std::string json;
  while (!text.empty()) {
    if (!respell_token(text, json)) {
      return std::nullopt;
    }
  }
  return json;
}

}  // namespace rhea
