#include "rhea/chat/tool_formats/literal_reader.h"

#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <array>

namespace rhea {
namespace {

std::string_view take_bytes(std::string_view& text, std::size_t length) {
  const std::string_view taken = text.substr(0, length);
  text.remove_prefix(taken.size());
  return taken;
}

void expect_mark(std::string_view& text, std::string_view mark) {
  if (!consume_mark(text, mark)) {
    fail("a tool call lacks {}", mark);
  }
}

// Some templates do not escape a single quote inside a string, so one ends it only before a delimiter.
bool ends_string(std::string_view text, char quote) {
  return text.front() == quote &&
         (quote == '"' || std::string_view(",:)]}").find(text.substr(after_spaces(text, 1), 1)) != std::string_view::npos);
}

std::optional<std::string> take_quoted(std::string_view& text, std::string_view own_quote) {
  if (!own_quote.empty() && consume_mark(text, own_quote)) {
    const std::string_view inner = take_before(text, own_quote);
    expect_mark(text, own_quote);
    return json_string(inner);
  }
  const std::string_view quote = consume_mark(text, "\"") ? "\"" : "'";
  if (quote == "'" && !consume_mark(text, quote)) {
    return std::nullopt;
  }
  std::string json = "\"";
  while (!text.empty() && !ends_string(text, quote.front())) {
    if (text.starts_with("\\'")) {
      json += take_bytes(text, 2).back();
    } else if (text.front() == '\\' && text.substr(1, 1).find_first_of(R"("\/bfnrtu)") == 0) {
      json += take_bytes(text, 2);
    } else {
      const std::string character = json_string(take_bytes(text, 1));
      json += character.substr(1, character.size() - 2);
    }
  }
  expect_mark(text, quote);
  return json + "\"";
}

std::string take_word(std::string_view& text) {
  constexpr auto kPythonWords =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"True", "true"}, {"False", "false"}, {"None", "null"}});
  text.remove_prefix(after_spaces(text, 0));
  for (const auto& [python, json] : kPythonWords) {
    if (consume_mark(text, python) || consume_mark(text, json)) {
      return std::string(json);
    }
  }
  const std::string_view number = take_bytes(text, text.find_first_not_of("0123456789+-.eE"));
  if (!parse_number<double>(number)) {
    fail("a tool call lacks a value");
  }
  return std::string(number);
}

}  // namespace

bool consume_mark(std::string_view& text, std::string_view mark) {
  const std::size_t start = after_spaces(text, 0);
  const bool is_there = text.substr(start).starts_with(mark);
  text.remove_prefix(is_there ? start + mark.size() : 0);
  return is_there;
}

std::string_view take_before(std::string_view& text, std::string_view mark) {
  return take_bytes(text, text.find(mark));
}

std::string take_literal(std::string_view& text, std::string_view quote, int depth) {
  constexpr int kMaxDepth = 64;
  if (depth > kMaxDepth) {
    fail("a tool call is nested too deeply");
  }
  const bool is_object = consume_mark(text, "{");
  if (!is_object && !consume_mark(text, "[")) {
    const std::optional<std::string> quoted = take_quoted(text, quote);
    return quoted ? *quoted : take_word(text);
  }
  const std::string close = is_object ? "}" : "]";
  std::string json;
  while (!consume_mark(text, close)) {
    json += json.empty() ? "" : ",";
    if (is_object) {
      const std::optional<std::string> key = take_quoted(text, quote);
      const std::size_t colon = text.rfind(':', text.find_first_of(R"({["'<,})", text.find(':')));  // a bare key may have colons
      json += (key ? *key : json_string(trimmed(take_bytes(text, colon)))) + ":";
      expect_mark(text, ":");
    }
    json += take_literal(text, quote, depth + 1);
    if (!consume_mark(text, ",")) {
      expect_mark(text, close);
      break;
    }
  }
  return (is_object ? "{" : "[") + json + close;
}

std::optional<std::string> read_whole_literal(std::string_view text, std::string_view quote) {
  try {
    std::string json = take_literal(text, quote);
    const std::string name = "a value";
    JsonParser parser;
    const JsonView value = parser.parse(name, json);  // rejects numbers such as 007
    return trimmed(text).empty() ? std::optional(value.to_json()) : std::nullopt;
  } catch (const Error&) {
    return std::nullopt;
  }
}

}  // namespace rhea
