#include "rhea/chat/tool_calls.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/tool_formats/literal_reader.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <algorithm>

namespace rhea {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::size_t kMaxWord = 256;  // of a name, a key or an id

std::size_t match_one(std::string_view spelling, std::string_view text, std::size_t at) {
  constexpr std::string_view kDigits = "0123456789";
  constexpr std::string_view kWord = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-.:";
  while (!(spelling = spelling.substr(after_spaces(spelling, 0))).empty()) {
    at = after_spaces(text, at);
    const std::string_view ahead = text.substr(at, kMaxWord);
    std::size_t matched = ahead.starts_with(spelling.front()) ? 1 : 0;
    std::size_t spelled = 1;
    if (spelling.starts_with(kProbeName) || spelling.starts_with(kProbeId)) {
      matched = std::min(ahead.find_first_not_of(kWord), ahead.size());
      spelled = (spelling.starts_with(kProbeName) ? kProbeName : kProbeId).size() + 1;
    } else if (kDigits.find(spelling.front()) != kNowhere) {
      matched = std::min(ahead.find_first_not_of(kDigits), ahead.size());
      spelled = std::min(spelling.find_first_not_of(kDigits), spelling.size());
    }
    if (matched == 0) {
      return kNowhere;
    }
    at += matched;
    spelling.remove_prefix(std::min(spelled, spelling.size()));
  }
  return at;
}

ToolCall checked_call(std::string_view name, std::string arguments) {
  const std::string place = "a tool call";
  JsonParser parser;
  JsonParser of_string;
  const JsonView given = parser.parse(place, arguments);
  const JsonView object = given.is_string() ? of_string.parse(given) : given;
  if (name.empty() || !object.is_object()) {
    fail("a tool call needs a name and an object of arguments");
  }
  return {.name = std::string(name), .arguments = object.to_json()};
}

// Bare JSON is a call only with the fields of one and no others, since many answers have a "name".
void take_json_call(std::string_view& text, bool is_bare, ToolCallResponse& read) {
  const std::string place = "a tool call";
  const std::string_view whole = text;
  std::string json = take_literal(text);
  JsonParser parser;
  const JsonView call = parser.parse(place, json);
  const std::string_view key = call.has("arguments") ? "arguments" : "parameters";
  const std::size_t fields = call.has("type") && call["type"].to_json() == R"("function")" ? 3 : 2;
  if (is_bare && !(call.has("name") && (call.find("arguments") || call.find(key)) && call.names().size() == fields)) {
    read.content += whole.substr(0, whole.size() - text.size());
  } else {
    read.calls.push_back(checked_call(call["name"].string(), call.has(key) ? call[key].to_json() : "{}"));
  }
}

// Never goes back: of the spellings that may follow, the longest counts. Members throw Error for what is malformed.
class CallReader {
 public:
  CallReader(const CallSyntax& syntax, std::string_view text, const TextParameters& texts)
      : syntax_(&syntax), text_(text), texts_(&texts) {}

  ToolCallResponse read_all() {
    if (consume(syntax_->first_openings)) {
      read_calls();
    }
    while (at_ < text_.size()) {
      if (!is_at_space() && consume(syntax_->openings)) {
        read_calls();
      } else {
        result_.content += text_[at_++];
      }
    }
    return std::move(result_);
  }

 private:
  [[nodiscard]] bool is_at_space() const { return kSpaces.find(text_[at_]) != kNowhere; }

  // Returns 0 if no spelling is here, and else more for a longer one.
  [[nodiscard]] std::size_t reach(const Spellings& spellings) const { return match_spelling(spellings, text_, at_) + 1; }
  [[nodiscard]] std::size_t reach(const CallEnd& end) const { return std::max(reach(end.next), reach(end.last)); }
  [[nodiscard]] bool is_at_value() const { return reach(syntax_->string_open) + reach(syntax_->literal_open) > 0; }

  bool consume(const Spellings& spellings) {
    const std::size_t end = match_spelling(spellings, text_, at_);
    at_ = end == kNowhere ? at_ : end;
    return end != kNowhere;
  }

  template <class IsEnd>
  std::string_view take_until(std::size_t most, IsEnd is_end) {
    const std::size_t begin = at_;
    for (; at_ == text_.size() || is_at_space() || !is_end(); ++at_) {
      if (at_ == text_.size() || at_ - begin > most) {
        fail("a tool call is incomplete");
      }
    }
    return text_.substr(begin, at_ - begin);
  }

  void read_calls() {
    for (bool has_next = true; has_next;) {
      const std::string name(
          trimmed(take_until(kMaxWord, [&] { return reach(syntax_->arguments) + reach(syntax_->after_name) > 0; })));
      if (name.find_first_of(" \n\"<>") != kNowhere) {
        fail("{:?} is not the name of a tool", name);
      }
      const bool has_arguments = reach(syntax_->arguments) > reach(syntax_->after_name);
      result_.calls.push_back(checked_call(name, has_arguments ? take_arguments(name) : "{}"));
      const CallEnd& end = has_arguments ? syntax_->after_arguments : syntax_->after_name;
      const std::size_t next = reach(end.next);
      has_next = next > 0 && next >= reach(end.last) && (next > reach(end.last) || after_spaces(text_, next - 1) < text_.size());
      if (!consume(has_next ? end.next : end.last)) {
        fail("a tool call is not closed");
      }
    }
  }

  std::string take_value() {
    std::string_view rest = text_.substr(at_);
    std::string json = take_literal(rest, syntax_->quote);
    at_ = text_.size() - rest.size();
    return json;
  }

  std::string take_arguments(const std::string& name) {
    consume(syntax_->arguments);
    if (syntax_->separator.empty()) {
      --at_;
      return take_value();
    }
    std::string members;
    do {
      const std::string key(trimmed(take_until(kMaxWord, [&] { return is_at_value(); })));
      members += (members.empty() ? "" : ",") + json_string(key) + ":";
      members += take_member(name, key);
    } while (reach(syntax_->separator) > reach(syntax_->after_arguments) && consume(syntax_->separator));
    return "{" + members + "}";
  }

  // Where strings and other values begin alike, a value is a string unless it reads as something else that its schema allows.
  std::string take_member(const std::string& tool, const std::string& key) {
    if (reach(syntax_->literal_open) > reach(syntax_->string_open)) {
      consume(syntax_->literal_open);
      return take_value();
    }
    const bool is_ambiguous = reach(syntax_->literal_open) == reach(syntax_->string_open);
    const std::string_view text = take_string(tool);
    const std::string json = (is_ambiguous ? read_whole_literal(text) : std::nullopt).value_or(R"("")");
    return !json.starts_with('"') && texts_->allows(tool, key, json) ? json : json_string(text);
  }

  // A string may hold what separates arguments, as in print("a", 1) or SET a='x', b='y'. Unlike a quote, a tag is no usual text.
  bool has_next_key(const std::string& tool) {
    const std::size_t most = consume(syntax_->separator) ? std::min(text_.size(), at_ + kMaxWord) : 0;
    const std::size_t begin = at_;
    for (; at_ < most && !is_at_value() && std::string_view("\"'(){}").find(text_[at_]) == kNowhere; ++at_) {
    }
    const std::string key(trimmed(text_.substr(begin, at_ - begin)));
    const bool takes_any = syntax_->string_close.size() != 1 || !texts_->closed_tools.contains(tool);
    return most > 0 && is_at_value() && (takes_any || texts_->types.contains({tool, key}));
  }

  // A string keeps any white space beyond as much as the template writes around it.
  std::string_view take_string(const std::string& tool) {
    consume(syntax_->string_open);
    const Spellings close = {syntax_->string_close};
    std::string_view text = take_until(text_.size(), [&] {
      const std::size_t end = at_;
      const bool is_followed = consume(close) && (reach(syntax_->after_arguments) > 0 || has_next_key(tool));
      at_ = end;
      return is_followed;
    });
    consume(close);
    const std::string_view open = syntax_->string_open.front();
    const std::size_t before = open.size() - (open.find_last_not_of(kSpaces) + 1);
    const std::size_t behind = after_spaces(close.front() + syntax_->separator.front(), 0);
    text.remove_prefix(std::min(before, after_spaces(text, 0)));
    text.remove_suffix(std::min(behind, text.size() - (text.find_last_not_of(kSpaces) + 1)));
    return text;
  }

  const CallSyntax* syntax_;
  std::string_view text_;
  const TextParameters* texts_;
  std::size_t at_ = 0;
  ToolCallResponse result_;
};

}  // namespace

std::size_t match_spelling(const Spellings& spellings, std::string_view text, std::size_t at) {
  std::size_t longest = 0;
  for (const std::string& spelling : spellings) {
    longest = std::max(longest, match_one(spelling, text, at) + 1);  // npos becomes 0
  }
  return longest - 1;
}

std::optional<ToolCallResponse> read_tool_calls(const CallSyntax& syntax, std::string_view response,
                                                const TextParameters& texts) {
  try {
    return CallReader(syntax, response, texts).read_all();
  } catch (const Error&) {
    return std::nullopt;
  }
}

std::optional<ToolCallResponse> read_tool_calls(std::string_view response) {
  ToolCallResponse read;
  try {
    if (const std::size_t start = response.find(harmony::kStart); start != kNowhere || harmony::is_response(response)) {
      read.content = response.substr(0, harmony::is_response(response) ? 0 : start);
      const harmony::Header header = harmony::read_header(response.substr(read.content.size())).value_or(harmony::Header());
      response.remove_prefix(read.content.size() + header.size);
      read.calls.push_back(checked_call(header.tool, take_literal(response)));
      consume_mark(response, harmony::kCall);
    }
    const bool is_bare = !consume_mark(response, "<|python_tag|>");  // of Llama 3, whose template never writes it
    for (bool has_next = trimmed(response).starts_with('{'); has_next; has_next = consume_mark(response, ";")) {
      take_json_call(response, is_bare, read);
    }
    while (after_spaces(response, 0) < response.size()) {
      if (consume_mark(response, kHermesOpen)) {
        take_json_call(response, /*is_bare=*/false, read);
        consume_mark(response, kHermesClose);  // some models end the response instead
      } else {
        read.content += take_before(response, kHermesOpen);
      }
    }
  } catch (const Error&) {
    return std::nullopt;
  }
  return read;
}

std::string write_tool_calls(const std::vector<ToolCall>& calls) {
  std::string text;
  for (const ToolCall& call : calls) {
    text += fmt::format(R"({}{{"name":{},"arguments":{}}}{})", kHermesOpen, json_string(call.name), call.arguments, kHermesClose);
  }
  return text;
}

}  // namespace rhea
