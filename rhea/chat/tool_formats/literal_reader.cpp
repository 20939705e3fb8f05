#include "rhea/chat/tool_formats/literal_reader.h"

#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

class LiteralReader : public TextCursor {
 public:
  using TextCursor::TextCursor;

  std::string value(int depth) {
    constexpr int kMaxDepth = 64;
    if (depth > kMaxDepth) {
      fail("a tool call is nested too deeply");
    }
    if (consume("{")) {
      return members(":", "}", depth);
    }
    if (consume("[")) {
      return items(depth);
    }
    const std::optional<std::string> text = quoted();
    return text ? *text : word();
  }

  std::string keyword_arguments() {
    expect("(");
    return members("=", ")", 0);
  }

 private:
  // Returns whether another element follows in a list that ends with `close`.
  bool has_next(bool is_first, std::string_view close) {
    if (consume(close)) {
      return false;
    }
    if (!is_first) {
      expect(",");
    }
    return is_first || !consume(close);
  }

  std::string members(std::string_view assignment, std::string_view close, int depth) {
    std::string json;
    while (has_next(json.empty(), close)) {
      const std::optional<std::string> key = quoted();
      json += json.empty() ? "" : ",";
      json += key ? *key : json_string(trimmed(take_until(assignment)));
      expect(assignment);
      json += ":" + value(depth + 1);
    }
    return "{" + json + "}";
  }

  std::string items(int depth) {
    std::string json;
    while (has_next(json.empty(), "]")) {
      json += json.empty() ? "" : ",";
      json += value(depth + 1);
    }
    return "[" + json + "]";
  }

  std::optional<std::string> quoted() {
    for (const std::string_view quote : {kGemmaQuote, kFunctionGemmaQuote}) {
      if (consume(quote)) {
        const std::string_view text = take_until(quote);
        expect(quote);
        return json_string(text);
      }
    }
    if (consume("\"")) {
      return escaped_string('"');
    }
    return consume("'") ? std::optional(escaped_string('\'')) : std::nullopt;
  }

  // Some templates do not escape a single quote inside a string, so one ends it only before a delimiter.
  [[nodiscard]] bool ends_string(char quote) {
    const std::string_view behind = trimmed(rest().substr(1)).substr(0, 1);
    return rest().front() == quote && (quote == '"' || std::string_view(",:)]}").find(behind) != std::string_view::npos);
  }

  std::string escaped_string(char quote) {
    std::string json = "\"";
    while (!rest().empty() && !ends_string(quote)) {
      if (rest().starts_with("\\'")) {
        json += take(2).back();
      } else if (rest().front() == '\\' && rest().substr(1, 1).find_first_of(R"("\/bfnrtu)") == 0) {
        json += take(2);
      } else {
        const std::string character = json_string(take(1));
        json += character.substr(1, character.size() - 2);
      }
    }
    expect({&quote, 1});
    return json + "\"";
  }

  std::string word() {
    constexpr auto kPythonWords =
        std::to_array<std::pair<std::string_view, std::string_view>>({{"True", "true"}, {"False", "false"}, {"None", "null"}});
    take(rest().find_first_not_of(kSpaces));
    const std::string_view text = take(rest().find_first_of(",)]} \t\r\n"));
    for (const auto& [python, json] : kPythonWords) {
      if (text == python || text == json) {
        return std::string(json);
      }
    }
    if (!parse_number<double>(text)) {
      fail("{:?} is not a value", text);
    }
    return std::string(text);
  }
};

}  // namespace

std::string take_literal(std::string_view& text) {
  LiteralReader reader(text);
  std::string json = reader.value(0);
  text = reader.rest();
  return json;
}

std::string take_keyword_arguments(std::string_view& text) {
  LiteralReader reader(text);
  std::string json = reader.keyword_arguments();
  text = reader.rest();
  return json;
}

std::optional<std::string> read_whole_literal(std::string_view text) {
  try {
    std::string json = take_literal(text);
    const std::string name = "a value";
    JsonParser parser;
    const JsonView value = parser.parse(name, json);  // rejects numbers such as 007
    return trimmed(text).empty() ? std::optional(value.to_json()) : std::nullopt;
  } catch (const Error&) {
    return std::nullopt;
  }
}

}  // namespace rhea
