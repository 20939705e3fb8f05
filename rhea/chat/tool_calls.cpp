#include "rhea/chat/tool_calls.h"

#include "rhea/chat/harmony.h"
#include "rhea/chat/tool_formats/literal_reader.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"

#include <algorithm>
#include <array>
#include <set>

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

std::optional<JsonView> member_of(const std::optional<JsonView>& object, std::string_view name) {
  return object && object->is_object() ? object->find(name) : std::nullopt;
}

// Returns the items of a list, and any other value alone.
std::vector<JsonView> listed(const std::optional<JsonView>& value) {
  if (!value) {
    return {};
  }
  return value->is_array() ? value->items() : std::vector{*value};
}

constexpr auto kJsonTypes =
    std::to_array<std::string_view>({"string", "array", "object", "null", "boolean", "boolean", "number", "integer"});

std::string_view type_of_json(std::string_view json) {
  const std::size_t of_digits = kJsonTypes.size() - (json.find_first_of(".e") == kNowhere ? 1 : 2);
  return kJsonTypes.at(std::min(std::string_view(R"("[{ntf)").find(json.front()), of_digits));
}

// Remembers each definition, so that the work stays linear and a cycle ends.
struct SchemaWalk {
  using Types = std::set<std::string_view>;
  JsonView root;
  std::map<std::string_view, Types> definitions = {};

  Types types_of(const std::optional<JsonView>& schema, int depth) {
    constexpr int kMaxDepth = 32;
    Types types;
    if (depth > kMaxDepth) {
      return types;
    }
    for (const JsonView& type : listed(member_of(schema, "type"))) {
      if (type.is_string() && std::ranges::count(kJsonTypes, type.string()) > 0) {
        types.insert({type.string(), type.string() == "number" ? "integer" : type.string()});
      }
    }
    for (const char* keyword : {"enum", "const"}) {
      for (const JsonView& value : listed(member_of(schema, keyword))) {
        types.insert(type_of_json(value.to_json()));
      }
    }
    for (const char* keyword : {"anyOf", "oneOf", "allOf"}) {
      for (const JsonView& option : listed(member_of(schema, keyword))) {
        types.merge(types_of(option, depth + 1));
      }
    }
    if (const auto reference = member_of(schema, "$ref"); reference && reference->is_string()) {
      types.merge(of_definition(reference->string(), depth + 1));
    }
    return types;
  }

  Types of_definition(std::string_view reference, int depth) {
    const auto [known, is_new] = definitions.try_emplace(reference);
    const std::size_t slash = reference.rfind('/');
    if (is_new && reference.starts_with("#/") && slash > 1) {
      known->second = types_of(member_of(member_of(root, reference.substr(2, slash - 2)), reference.substr(slash + 1)), depth);
    }
    return known->second;
  }
};

// TextParameters also notes that a parameter is "declared", each of its types, and that a tool is "closed" to other parameters.
TextParameters::key_type schema_note(std::string_view tool, std::string_view key, std::string_view fact) {
  return {fmt::format("{} {}", tool, fact), std::string(key)};  // the name in a call has no space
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
    const auto is = [&](std::string_view fact) { return texts_->contains(schema_note(tool, key, fact)); };
    const auto known = texts_->find({tool, key});
    const bool is_allowed = known == texts_->end() || (known->second && json == "null") || is(type_of_json(json));
    const bool loses_zero = !is("declared") && text.starts_with(json + "0");  // no template writes a number as 3.10
    return is_allowed && !loses_zero && !json.starts_with('"') ? json : json_string(text);
  }

  // A string may hold what separates arguments, as in print("a", 1) or SET a='x', b='y'. Unlike a quote, a tag is no usual text.
  bool has_next_key(std::string_view tool) {
    const std::size_t most = consume(syntax_->separator) ? std::min(text_.size(), at_ + kMaxWord) : 0;
    const std::size_t begin = at_;
    for (; at_ < most && !is_at_value() && std::string_view("\"'(){}").find(text_[at_]) == kNowhere; ++at_) {
    }
    const bool takes_any = syntax_->string_close.size() != 1 || !texts_->contains(schema_note(tool, "", "closed"));
    return most > 0 && is_at_value() &&
           (takes_any || texts_->contains(schema_note(tool, trimmed(text_.substr(begin, at_ - begin)), "declared")));
  }

  // A string keeps any white space beyond as much as the template writes around it.
  std::string_view take_string(std::string_view tool) {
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

void add_text_parameters(const JsonView& function, TextParameters& parameters) {
  const auto name = member_of(function, "name");
  const auto schema = member_of(function, "parameters");
  const auto properties = member_of(schema, "properties");
  if (!name || !name->is_string() || !schema || !properties || !properties->is_object()) {
    return;
  }
  const auto adds_keys = [&](const char* keyword) { return schema->has(keyword) && (*schema)[keyword].to_json() != "false"; };
  if (std::ranges::none_of(std::array{"additionalProperties", "patternProperties", "allOf", "anyOf", "oneOf"}, adds_keys)) {
    parameters[schema_note(name->string(), "", "closed")] = true;
  }
  SchemaWalk walk{.root = *schema};
  for (const auto& [key, property] : properties->fields()) {
    SchemaWalk::Types facts = walk.types_of(property, 0);
    if (facts.contains("string")) {
      parameters[{std::string(name->string()), std::string(key)}] = facts.contains("null");
    }
    facts.insert("declared");
    for (const std::string_view fact : facts) {
      parameters[schema_note(name->string(), key, fact)] = true;
    }
  }
}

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
