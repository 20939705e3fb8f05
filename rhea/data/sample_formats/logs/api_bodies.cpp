#include "rhea/data/sample_formats/logs/api_bodies.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"

#include <algorithm>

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

bool is_message_of(const JsonView& object, std::string_view role) {
  return has_string(object, "role", role) && (object.has("content") || object.has("tool_calls"));
}

// A prompt may also be JSON with keys of these names, such as a mailbox.
bool has_dialogue(const JsonView& object, std::string_view key) {
  const auto is_from_user = [](const JsonView& message) { return message.is_object() && is_message_of(message, "user"); };
  return object.has(key) && object[key].is_array() && std::ranges::any_of(object[key].items(), is_from_user);
}

bool is_responses_request(const JsonView& object) {
  return has_dialogue(object, "input") || (object.has("model") && object.has("input") && object["input"].is_string());
}

bool was_cut_off(const JsonView& response) {
  return has_string(response, "choices.0.finish_reason", "length") || has_string(response, "stop_reason", "max_tokens") ||
         has_string(response, "status", "incomplete");
}

std::vector<jinja::Value> messages_of_response(const JsonView& body) {
  if (is_message_of(body, "assistant")) {
    return {read_message(body)};
  }
  const auto choice = find_field(body, "choices.0.message");
  if (choice && choice->is_object() && has_string(*choice, "role", "assistant")) {
    return {read_message(*choice)};
  }
  if (has_string(body, "object", "response") && body.has("output")) {
    return read_conversation(body["output"], ReaderVersion::kCurrent);
  }
  return {};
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

std::optional<ChatRecord> read_logged_request(const JsonView& field) {
  JsonParser parser;
  const std::optional<JsonView> body = as_object(field, parser);
  if (body && is_message_of(*body, "user")) {
    return ChatRecord{.messages = {read_message(*body)}};
  }
  const bool is_chat = body && has_dialogue(*body, "messages");
  if (!body || !(is_chat || is_responses_request(*body))) {
    return std::nullopt;
  }
  ChatRecord request;
  if (const std::string system = system_text(*body, is_chat ? "system" : "instructions"); !system.empty()) {
    request.messages.push_back(make_message("system", system));
  }
  const std::string_view key = is_chat ? "messages" : "input";
  append_turn((*body)[key], "user", field_text(*body, key), request.messages, ReaderVersion::kCurrent);
  if (body->has("tools")) {
    request.tools = read_tools((*body)["tools"]);
  }
  return request;
}

ChatRecord read_logged_response(const JsonView& field) {
  JsonParser parser;
  const std::optional<JsonView> body = as_object(field, parser);
  if (!body) {
    return {};
  }
  const bool is_response = is_message_of(*body, "assistant") || body->has("choices") || has_string(*body, "object", "response");
  if (is_response && was_cut_off(*body)) {
    return {.defect = "the logged response was cut off"};
  }
  return {.messages = messages_of_response(*body)};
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
