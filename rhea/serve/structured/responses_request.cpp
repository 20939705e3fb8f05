#include "rhea/serve/structured/responses_request.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/response_items.h"
#include "rhea/core/json_text.h"
#include "rhea/serve/json.h"
#include "rhea/serve/parameters.h"

#include <algorithm>
#include <array>

namespace rhea::serve {
namespace {

// The chat endpoint checks all other parameters.
constexpr auto kTranslated = std::to_array<std::string_view>(
    {"input", "instructions", "max_output_tokens", "tools", "tool_choice", "text", "reasoning", "include", "stream_options"});
constexpr auto kStateful = std::to_array<std::string_view>({"previous_response_id", "conversation", "prompt"});
constexpr auto kOnlyInChats = std::to_array<std::string_view>({"messages", "n", "logprobs"});

// Keeps the order of an object's members, and fails beyond a depth that nlohmann's recursion would not survive.
Json copy_of(const JsonView& value) {
  constexpr int kMaxDepth = 128;
  return parse_ordered_json(value.to_json(), [&value](int depth) {
    if (depth > kMaxDepth) {
      value.refuse("is nested more than {} levels deep", depth - 1);
    }
  });
}

// A reference may leave out its type, as a message may.
bool is_item_reference(const JsonView& item) {
  return item.has("type") ? item["type"].string() == "item_reference" : item.has("id") && !item.has("role");
}

// Returns the size of the item.
std::size_t add_referenced_item(const JsonView& reference, RecentItems& recent, std::vector<jinja::Value>& messages) {
  static const std::string source_name = "a stored item";
  std::optional<std::string> item = recent.find(reference["id"].string());
  if (!item) {
    reference.refuse(
        "no item has this id: the server keeps only recent items, until it stops. Send the item itself, as clients do with "
        "store=false");
  }
  JsonParser parser;
  append_response_item(parser.parse(source_name, *item), messages);
  return item->size();
}

std::vector<jinja::Value> chat_messages(const JsonView& body, RecentItems& recent, std::size_t max_referenced_bytes) {
  std::vector<jinja::Value> messages;
  if (!body.string("instructions", "").empty()) {
    messages.push_back(make_message("system", body["instructions"].string()));
  }
  if (body["input"].is_string()) {
    messages.push_back(make_message("user", body["input"].string()));
    return messages;
  }
  std::size_t referenced_bytes = 0;
  for (const JsonView& item : body["input"].items()) {
    if (is_item_reference(item)) {
      referenced_bytes += add_referenced_item(item, recent, messages);
    } else {
      append_response_item(item, messages);
    }
    if (referenced_bytes > max_referenced_bytes) {
      reject_parameter("input", "the referenced items are larger than serve.max_body_mib");
    }
  }
  return messages;
}

// {"type": T, ...} becomes {"type": T, T: {...}}.
Json nested_by_type(const JsonView& flat) {
  const std::string type(flat["type"].string());
  Json members = Json::object();
  for (const auto& [name, value] : flat.fields()) {
    if (name != "type" && !value.is_null()) {
      members[name] = copy_of(value);
    }
  }
  return {{"type", type}, {type, members}};
}

void add_tool_parameters(const JsonView& body, Json& chat) {
  if (body.has("tools")) {
    chat["tools"] = Json::array();  // an empty list switches a fine-tune's tools off
    for (const JsonView& tool : body["tools"].items()) {
      chat["tools"].push_back(nested_by_type(tool));
    }
  }
  if (body.has("tool_choice")) {
    const JsonView choice = body["tool_choice"];
    chat["tool_choice"] = choice.is_object() ? nested_by_type(choice) : copy_of(choice);
  }
}

void add_output_parameters(const JsonView& body, Json& chat) {
  if (body.has("max_output_tokens")) {
    chat["max_completion_tokens"] = copy_of(body["max_output_tokens"]);
  }
  if (body.has("text") && body["text"].has("format")) {
    chat["response_format"] = nested_by_type(body["text"]["format"]);
  }
  if (body.has("text") && body["text"].has("verbosity")) {
    chat["verbosity"] = body["text"]["verbosity"].string();
  }
  if (body.has("reasoning") && body["reasoning"].has("effort")) {
    chat["reasoning_effort"] = body["reasoning"]["effort"].string();
  }
  if (body.has("include") && body["include"].to_json().find("logprobs") != std::string::npos) {
    reject_parameter("include", "log-probabilities need /v1/chat/completions", "unsupported_value");
  }
  chat["stream_options"] = {{"include_usage", true}};
}

bool is_passed_on(std::string_view name, const JsonView& value) {
  if (value.is_null() || std::ranges::count(kTranslated, name) > 0) {
    return false;
  }
  if (std::ranges::count(kStateful, name) > 0) {
    reject_parameter(name, "this server stores nothing but recent output items: send the whole conversation as input",
                     "unsupported_parameter");
  }
  if (std::ranges::count(kOnlyInChats, name) > 0) {
    reject_parameter(name, "this endpoint does not support this parameter", "unsupported_parameter");
  }
  return !(name == "background" && value.to_json() == "false") && !(name == "truncation" && value.to_json() == R"("disabled")");
}

Json repeated_parameters(const JsonView& body) {
  Json echo = {{"instructions", nullptr},
               {"max_output_tokens", nullptr},
               {"metadata", nullptr},
               {"temperature", nullptr},
               {"top_p", nullptr},
               {"store", true},
               {"parallel_tool_calls", true},
               {"tool_choice", "auto"},
               {"tools", Json::array()},
               {"text", {{"format", {{"type", "text"}}}}}};
  for (const auto& member : echo.items()) {
    if (body.has(member.key())) {
      member.value() = copy_of(body[member.key()]);
    }
  }
  return echo;
}

}  // namespace

TranslatedRequest translate_responses_request(const JsonView& body, RecentItems& recent, std::size_t max_referenced_bytes) {
  Json chat = Json::object();
  for (const auto& [name, value] : body.fields()) {
    if (is_passed_on(name, value)) {
      chat[name] = copy_of(value);
    }
  }
  chat["messages"] =
      parse_ordered_json(jinja::to_json(jinja::Value::list(chat_messages(body, recent, max_referenced_bytes)), {}));
  add_tool_parameters(body, chat);
  add_output_parameters(body, chat);
  return {.chat = serialize(chat), .echo = serialize(repeated_parameters(body))};
}

ApiError with_responses_parameter(ApiError error) {
  constexpr auto kNames = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"messages", "input"},
      {"max_completion_tokens", "max_output_tokens"},
      {"response_format.json_schema", "text.format"},
      {"response_format", "text.format"},
      {"verbosity", "text.verbosity"},
      {"reasoning_effort", "reasoning.effort"},
  });
  for (const auto& [in_chat, in_responses] : kNames) {
    error = error.renamed(in_chat, in_responses);
  }
  return error;
}

}  // namespace rhea::serve
