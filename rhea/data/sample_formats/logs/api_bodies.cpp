#include "rhea/data/sample_formats/logs/api_bodies.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

// The view lives as long as the field and the parser.
std::optional<JsonView> as_object(const JsonView& field, JsonParser& parser) {
  if (field.is_object()) {
    return field;
  }
  if (!field.is_string() || !trimmed(field.string()).starts_with('{')) {
    return std::nullopt;
  }
  try {
    return parser.parse(field);
  } catch (const Error&) {
    return std::nullopt;  // a text that begins with a brace
  }
}

bool has_string(const JsonView& object, std::string_view path, std::string_view text) {
  const auto value = find_field(object, path);
  return value && value->is_string() && value->string() == text;
}

bool has_only_keys(const JsonView& object, std::span<const std::string_view> known) {
  return std::ranges::all_of(object.names(),
                             [&](std::string_view name) { return !object.has(name) || std::ranges::count(known, name) > 0; });
}

bool has_role(const JsonView& object, std::string_view role) {
  return object.is_object() && has_string(object, "role", role) && (object.has("content") || object.has("tool_calls"));
}

bool is_message_of(const JsonView& object, std::string_view role) {
  constexpr auto kKeys =
      std::to_array<std::string_view>({"role", "content", "tool_calls", "name", "annotations", "reasoning", "reasoning_content"});
  return has_role(object, role) && (has_string(object, "type", "message") || has_only_keys(object, kKeys));
}

bool has_dialogue(const JsonView& object, std::string_view key) {
  const auto is_from_user = [](const JsonView& message) { return has_role(message, "user"); };
  return object.has(key) && object[key].is_array() && std::ranges::any_of(object[key].items(), is_from_user);
}

// A prompt may also be JSON with a key "messages" or "input", such as a chat to judge beside its rubric.
bool is_request(const JsonView& object) {
  constexpr auto kKeys = std::to_array<std::string_view>({"model",
                                                          "messages",
                                                          "input",
                                                          "instructions",
                                                          "system",
                                                          "tools",
                                                          "functions",
                                                          "tool_choice",
                                                          "parallel_tool_calls",
                                                          "temperature",
                                                          "top_p",
                                                          "max_tokens",
                                                          "max_output_tokens",
                                                          "stream",
                                                          "store",
                                                          "metadata",
                                                          "text",
                                                          "reasoning",
                                                          "include",
                                                          "user"});
  const bool has_messages = has_dialogue(object, "messages") || has_dialogue(object, "input");
  if (!object.has("model")) {
    return has_messages && has_only_keys(object, kKeys);
  }
  return has_messages || object.has("previous_response_id") ||
         (object.has("input") && object["input"].is_string() && has_only_keys(object, kKeys));
}

// Returns the reason why the model did not finish, if the response has one.
std::string unfinished_reason(const JsonView& response) {
  constexpr auto kFinished = std::to_array<std::string_view>(
      {"", "stop", "tool_calls", "function_call", "end_turn", "tool_use", "stop_sequence", "completed"});
  for (const std::string_view path : {"choices.0.finish_reason", "stop_reason", "status"}) {
    if (std::string reason = field_text(response, path); std::ranges::count(kFinished, reason) == 0) {
      return reason;
    }
  }
  return field_text(response, "choices.0.message.refusal").empty() ? "" : "refusal";
}

// Returns its message, or the list of its items.
std::optional<JsonView> output_of_response(const JsonView& body) {
  if (is_message_of(body, "assistant")) {
    return body;
  }
  if (has_string(body, "choices.0.message.role", "assistant")) {
    return find_field(body, "choices.0.message");
  }
  return has_string(body, "object", "response") ? body.find("output") : std::nullopt;
}

jinja::Value nested_function(const jinja::Value& tool) {
  const bool is_anthropic = !get_field(tool, "input_schema").is_none();
  const bool is_flat = string_field(tool, "type") == "function" && !string_field(tool, "name").empty();
  if (!(is_anthropic || is_flat) || !get_field(tool, "function").is_none()) {
    return tool;
  }
  std::vector<std::pair<std::string, jinja::Value>> members;
  for (const auto& [name, value] : tool.dictionary()->items) {
    if (name != "type" && name != "cache_control" && !value.is_none()) {
      members.emplace_back(name == "input_schema" ? "parameters" : name, value);
    }
  }
  return jinja::Value::dictionary({{"type", "function"}, {"function", jinja::Value::dictionary(std::move(members))}});
}

}  // namespace

bool has_only_request_members(const JsonView& object) {
  return is_message_of(object, "user") || is_request(object);
}

std::optional<ChatRecord> read_version4_request(const JsonView& field) {
  JsonParser parser;
  const std::optional<JsonView> body = as_object(field, parser);
  if (body && is_message_of(*body, "user")) {
    return ChatRecord{.messages = {read_message(*body)}};
  }
  if (!body || !is_request(*body)) {
    return std::nullopt;
  }
  if (body->has("previous_response_id")) {
    return ChatRecord{.defect = "the logged request lacks its earlier turns (previous_response_id)"};
  }
  const bool is_chat = has_dialogue(*body, "messages");
  ChatRecord request;
  if (const std::string system = system_text(*body, is_chat ? "system" : "instructions"); !system.empty()) {
    request.messages.push_back(make_message("system", system));
  }
  const std::string_view key = is_chat ? "messages" : "input";
  append_turn((*body)[key], "user", field_text(*body, key), request.messages, ReaderRules(4));
  if (is_assistant(request.messages.back())) {
    return ChatRecord{.defect = "the logged request ends with a prefilled response"};
  }
  if (const std::string_view tools = body->has("tools") ? "tools" : "functions"; body->has(tools)) {
    request.tools = read_tools((*body)[tools]);
  }
  return request;
}

ChatRecord read_version4_response(const JsonView& field) {
  JsonParser parser;
  const std::optional<JsonView> body = as_object(field, parser);
  const std::optional<JsonView> output = body ? output_of_response(*body) : std::nullopt;
  if (!body || !output) {
    return {};
  }
  if (const std::string reason = unfinished_reason(*body); !reason.empty()) {
    return {.defect = fmt::format("the logged response was cut off or refused ({})", reason)};
  }
  return {.messages = output->is_object() ? std::vector{read_message(*output)} : read_conversation(*output, ReaderRules(4))};
}

bool resembles_api_output(const std::string& text) {
  constexpr auto kKeys =
      std::to_array<std::string_view>({"error", "choices", "status_code", "finish_reason", "delta", "role", "call_id"});
  const bool has_blocks = trimmed(text).starts_with('[') && has_key_text(text, "type") && has_key_text(text, "text");
  const bool has_key = std::ranges::any_of(kKeys, [&text](std::string_view key) { return has_key_text(text, key); });
  const bool is_stream = trimmed(text).starts_with("data: {") || trimmed(text).starts_with("event: ");
  return has_blocks || (has_key && (is_stream || trimmed(text).starts_with('{') || trimmed(text).starts_with('[')));
}

jinja::Value with_nested_functions(const jinja::Value& tools) {
  if (!tools.is_list_or_tuple()) {
    return tools;
  }
  std::vector<jinja::Value> nested = tools.sequence()->items;
  std::ranges::transform(nested, nested.begin(), nested_function);
  return jinja::Value::list(std::move(nested));
}

}  // namespace rhea
