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

jinja::Value with_nested_functions(const jinja::Value& tools) {
  if (!tools.is_list_or_tuple()) {
    return tools;
  }
  std::vector<jinja::Value> nested = tools.sequence()->items;
  std::ranges::transform(nested, nested.begin(), nested_function);
  return jinja::Value::list(std::move(nested));
}

}  // namespace rhea
