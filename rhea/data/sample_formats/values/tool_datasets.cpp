#include "rhea/data/sample_formats/values/tool_datasets.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/tokenizers/text/pattern.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

constexpr std::string_view kGlaiveSystem = "SYSTEM:";

struct GlaiveSpeaker {
  std::string_view marker;
  std::string_view role;
};

constexpr auto kGlaiveSpeakers = std::to_array<GlaiveSpeaker>({{.marker = "\nUSER:", .role = "user"},
                                                               {.marker = "\nASSISTANT:", .role = "assistant"},
                                                               {.marker = "\nFUNCTION RESPONSE:", .role = "tool"}});

// Returns no items unless the text is a JSON array.
std::vector<jinja::Value> items_in_text(std::string_view text) {
  if (!trimmed(text).starts_with('[')) {
    return {};
  }
  try {
    return jinja::iterate(parse_if_string(text, "list"));
  } catch (const jinja::Problem&) {
    return {};
  }
}

jinja::Value tool_of_function(const jinja::Value& function) {
  return jinja::Value::dictionary({{"type", "function"}, {"function", function}});
}

jinja::Value message_with_calls(std::string_view text, std::vector<jinja::Value> calls) {
  return normalize_message(with_field(make_message("assistant", text), "tool_calls", jinja::Value::list(std::move(calls))))
      .back();
}

// Returns the Python type itself if JSON Schema has no name for it.
std::string schema_type_of(std::string_view python) {
  static const std::map<std::string, std::string> types = {{"str", "string"},   {"int", "integer"}, {"float", "number"},
                                                           {"bool", "boolean"}, {"list", "array"},  {"tuple", "array"},
                                                           {"set", "array"},    {"dict", "object"}};
  const auto found = types.find(lower_case(std::string(python.substr(0, python.find_first_of("[], ")))));
  return found == types.end() ? std::string(python) : found->second;
}

jinja::Value property_of_parameter(const jinja::Value& parameter) {
  constexpr std::string_view kList = "List[";
  const std::string_view type = string_field(parameter, "type");
  jinja::Value property = with_field(parameter, "type", schema_type_of(type));
  if (type.starts_with(kList)) {
    const std::string_view element = type.substr(kList.size(), type.rfind(']') - kList.size());
    property = with_field(property, "items", jinja::Value::dictionary({{"type", schema_type_of(element)}}));
  }
  return property;
}

bool has_parameter_map(const jinja::Value& tool) {
  const jinja::Value parameters = get_field(tool, "parameters");
  const auto has_type = [](const auto& entry) { return !string_field(entry.second, "type").empty(); };
  return parameters.dictionary() != nullptr && std::ranges::all_of(parameters.dictionary()->items, has_type);
}

jinja::Value with_parameter_schema(const jinja::Value& function) {
  const jinja::Value parameters = get_field(function, "parameters");
  std::vector<std::pair<std::string, jinja::Value>> properties;
  std::vector<jinja::Value> required;
  for (const auto& [name, parameter] : parameters.dictionary()->items) {
    properties.emplace_back(name, property_of_parameter(parameter));
    if (string_field(parameter, "type").find("optional") == std::string_view::npos && get_field(parameter, "default").is_none()) {
      required.emplace_back(name);
    }
  }
  const jinja::Value schema = jinja::Value::dictionary(
      {{"type", "object"}, {"properties", jinja::Value::dictionary(properties)}, {"required", jinja::Value::list(required)}});
  return tool_of_function(with_field(function, "parameters", schema));
}

// The arguments stand in single quotes: {"name": "f", "arguments": '{"a": 1}'}.
jinja::Value read_glaive_call(std::string text) {
  const std::size_t open = text.find("'{");
  const std::size_t close = text.rfind("}'");
  if (open < close && close != std::string::npos) {
    text.erase(close + 1, 1);
    text.erase(open, 1);
    replace_all(text, "\\'", "'");
  }
  return parse_if_string(text, "tool call");
}

jinja::Value read_glaive_turn(std::string_view role, std::string text) {
  constexpr std::string_view kCall = "<functioncall>";
  replace_all(text, "<|endoftext|>", "");
  const std::size_t call = text.find(kCall);
  if (role != "assistant" || call == std::string::npos) {
    return make_message(role, trimmed(text));
  }
  return message_with_calls(trimmed(text.substr(0, call)), {read_glaive_call(text.substr(call + kCall.size()))});
}

void append_glaive_turns(std::string_view transcript, std::vector<jinja::Value>& messages) {
  const std::string lines = fmt::format("\n{}", trimmed(transcript));
  std::map<std::size_t, GlaiveSpeaker> turns;
  for (const GlaiveSpeaker& speaker : kGlaiveSpeakers) {
    for (std::size_t at = lines.find(speaker.marker); at != std::string::npos; at = lines.find(speaker.marker, at + 1)) {
      turns.emplace(at, speaker);
    }
  }
  for (const auto& [at, speaker] : turns) {
    const auto next = turns.upper_bound(at);
    const std::size_t begin = at + speaker.marker.size();
    const std::size_t end = next == turns.end() ? lines.size() : next->first;
    messages.push_back(read_glaive_turn(speaker.role, lines.substr(begin, end - begin)));
  }
}

// Each function begins with an unindented brace.
ChatRecord read_glaive_system(std::string_view system) {
  std::size_t begin = system.find("\n{");
  ChatRecord chat{.messages = {make_message("system", trimmed(system.substr(0, begin), " -\r\n"))}};
  std::vector<jinja::Value> tools;
  while (begin != std::string_view::npos) {
    const std::size_t end = system.find("\n{", begin + 1);
    tools.push_back(tool_of_function(parse_if_string(system.substr(begin, end - begin), "function")));
    begin = end;
  }
  if (!tools.empty()) {
    chat.tools = jinja::Value::list(std::move(tools));
  }
  return chat;
}

jinja::Value with_parameter_schemas(const jinja::Value& tools) {
  if (tools.is_none()) {
    return tools;
  }
  std::vector<jinja::Value> items = jinja::iterate(tools);
  const auto has_parameters = [](const jinja::Value& tool) { return get_field(tool, "parameters").truth(); };
  if (!std::ranges::all_of(items, has_parameter_map) || std::ranges::none_of(items, has_parameters)) {
    return tools;
  }
  std::ranges::transform(items, items.begin(), with_parameter_schema);
  return jinja::Value::list(std::move(items));
}

bool system_defines_tools(const ChatRecord& chat) {
  if (chat.tools.is_none() || string_field(chat.messages.front(), "role") != "system") {
    return false;
  }
  const std::string system = content_text(chat.messages.front());
  const std::size_t begin = system.find("<tools>");
  return std::ranges::all_of(jinja::iterate(chat.tools), [&](const jinja::Value& tool) {
    const jinja::Value nested = get_field(tool, "function");
    return system.find(string_field(nested.is_none() ? tool : nested, "name"), begin) != std::string::npos;
  });
}

// Returns a message for each <tool_response> that a tool result consists of, or else the message itself.
std::vector<jinja::Value> unwrapped_results(const jinja::Value& message) {
  constexpr std::string_view kOpen = "<tool_response>";
  constexpr std::string_view kClose = "</tool_response>";
  std::string_view text = string_field(message, "role") == "tool" ? trimmed(string_field(message, "content")) : "";
  std::vector<jinja::Value> results;
  while (text.starts_with(kOpen) && text.ends_with(kClose)) {
    const std::size_t end = text.find(kClose);
    results.push_back(with_field(message, "content", trimmed(text.substr(kOpen.size(), end - kOpen.size()))));
    text = trimmed(text.substr(end + kClose.size()));
  }
  if (results.empty() || !text.empty()) {
    results.assign(1, message);
  }
  return results;
}

// Data that was prepared for Qwen has its calls as text, which another family writes otherwise.
jinja::Value with_tagged_calls(const jinja::Value& message) {
  const std::string_view text = string_field(message, "content");
  const std::string_view said = text.substr(reasoning_length(text));
  const bool has_tag = is_assistant(message) && !get_field(message, "tool_calls").truth() && said.find(kHermesOpen) != said.npos;
  const ToolCallResponse read = (has_tag ? read_tool_calls(said) : std::nullopt).value_or(ToolCallResponse());
  if (read.calls.empty()) {
    return message;
  }
  std::vector<jinja::Value> calls;
  calls.reserve(read.calls.size());
  for (const ToolCall& call : read.calls) {
    calls.push_back(make_tool_call({}, call.name, call.arguments));
  }
  const std::string content = fmt::format("{}{}", text.substr(0, text.size() - said.size()), trimmed(read.content));
  return with_field(with_field(message, "content", content), "tool_calls", jinja::Value::list(std::move(calls)));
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
  return tool_of_function(jinja::Value::dictionary(std::move(members)));
}

}  // namespace

bool holds_functions(const JsonView& field) {
  const std::vector<jinja::Value> items = items_in_text(field.is_string() ? std::string(field.string()) : field.to_json());
  return std::ranges::any_of(items,
                             [](const jinja::Value& item) { return !first_field(item, {"parameters", "function"}).is_none(); });
}

void convert_tool_conventions(ChatRecord& chat, bool may_list_calls) {
  const bool is_hermes = system_defines_tools(chat);
  chat.tools = is_hermes ? jinja::Value() : with_parameter_schemas(chat.tools);
  if (may_list_calls && !chat.tools.is_none()) {
    chat.messages.back() = with_listed_calls(chat.messages.back());
  }
  for (const jinja::Value& message : std::exchange(chat.messages, {})) {
    std::ranges::move(unwrapped_results(chat.tools.truth() ? with_tagged_calls(message) : message),
                      std::back_inserter(chat.messages));
  }
}

bool is_glaive_record(const JsonView& record) {
  return record.has("chat") && record.has("system") && field_text(record, "system").starts_with(kGlaiveSystem) &&
         record["chat"].is_string();
}

ChatRecord read_glaive_record(const JsonView& record) {
  const std::string_view transcript = trimmed(record["chat"].string());
  if (!transcript.starts_with("USER:")) {
    return {.defect = "the transcript does not begin with USER:"};
  }
  try {
    ChatRecord chat = read_glaive_system(record["system"].string().substr(kGlaiveSystem.size()));
    append_glaive_turns(transcript, chat.messages);
    return chat;
  } catch (const jinja::Problem&) {
    return {.defect = "a function or a <functioncall> is not valid JSON"};
  }
}

jinja::Value with_listed_calls(const jinja::Value& response) {
  const auto is_call = [](const jinja::Value& item) {
    return !string_field(item, "name").empty() && !get_field(item, "arguments").is_none() && item.dictionary()->items.size() == 2;
  };
  std::vector<jinja::Value> calls = items_in_text(string_field(response, "content"));
  if (!is_assistant(response) || calls.empty() || !std::ranges::all_of(calls, is_call)) {
    return response;
  }
  return message_with_calls("", std::move(calls));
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
