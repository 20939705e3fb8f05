#include "rhea/chat/normalize/normalize_message.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {
namespace {

using jinja::Value;

Value normalize_call(const Value& call) {
  const bool is_nested = get_field(call, "function").dictionary() != nullptr;
  const Value function = is_nested ? get_field(call, "function") : call;
  if (string_field(function, "name").empty()) {
    jinja::refuse("a tool call has no \"name\"");
  }
  Value arguments = first_field(function, {"arguments", "parameters", "args", "input"});
  if (!arguments.truth()) {
    arguments = Value::dictionary({});
  }
  if (is_nested) {
    return with_field(call, "function", with_field(function, "arguments", arguments));
  }
  const Value flat = Value::dictionary({{"name", get_field(call, "name")}, {"arguments", arguments}});
  const Value nested = Value::dictionary({{"type", "function"}, {"function", flat}});
  return get_field(call, "id").is_none() ? nested : with_field(nested, "id", get_field(call, "id"));
}

Value normalize_calls(const Value& message) {
  const Value written = get_field(message, get_field(message, "tool_calls").truth() ? "tool_calls" : "function_call");
  const Value parsed = written.truth() ? parse_if_string(written, "tool call") : Value();
  if (!parsed.truth()) {  // some templates take even an empty list for a call
    return get_field(message, "tool_calls").is_none() ? message : with_field(message, "tool_calls", {});
  }
  std::vector<Value> calls = parsed.is_list_or_tuple() ? parsed.sequence()->items : std::vector{parsed};
  std::ranges::transform(calls, calls.begin(), normalize_call);
  return with_field(with_field(message, "function_call", {}), "tool_calls", Value::list(std::move(calls)));
}

Value normalize_role(const Value& message) {
  const std::string_view written = string_field(message, "role"), role = canonical_role(written);
  if (role == "function_call") {
    const Value call = with_field(message, "tool_calls", get_field(message, "content"));
    return with_field(with_field(call, "role", "assistant"), "content", "");
  }
  return role.empty() || role == written ? message : with_field(message, "role", role);
}

Value normalize_weight(const Value& message) {
  const Value weight = first_field(message, {"weight", "train", "training", "loss_mask"});
  if (weight.is_none() || !is_assistant(message)) {
    return message;
  }
  const auto number = weight.is_string() ? parse_number<double>(*weight.string()) : jinja::to_number(weight);
  if (number != 0.0 && number != 1.0) {
    jinja::refuse("the weight is {}; expected 0 (excluded from the loss) or 1", jinja::to_text(weight));
  }
  return with_field(message, "weight", *number);
}

// A tool may return any JSON list, so its content is never taken apart.
bool has_content_parts(const Value& message) {
  const std::string_view role = string_field(message, "role");
  return role != "tool" && role != "ipython" && get_field(message, "content").is_list_or_tuple();
}

// Moves reasoning and tool calls from the content to their own keys, and tool results to `results`.
Value split_parts(Value message, std::vector<Value>& results) {
  std::vector<Value> texts, calls;
  std::string reasoning;
  for (const Value& part : list_field(message, "content")) {
    const std::string_view type = string_field(part, "type");
    const Value text = part.is_string() ? part : first_field(part, {"text", "thinking", "refusal", "value", "content"});
    if (type == "tool_use" || type == "tool_call") {
      calls.push_back(part);
    } else if (type == "tool_result") {
      results.push_back(Value::dictionary(
          {{"role", "tool"}, {"content", content_text(part)}, {"tool_call_id", get_field(part, "tool_use_id")}}));
    } else if (text.is_string() && (type == "thinking" || type == "reasoning")) {
      reasoning += *text.string();
    } else if (text.is_string() && (type.empty() || type.ends_with("text") || type == "refusal")) {
      texts.push_back(make_text_part(*text.string()));
    } else if (type != "redacted_thinking") {  // Anthropic's encrypted reasoning
      jinja::refuse("a content part of type {:?} has no text; only text is supported", type);
    }
  }
  if (!calls.empty()) {
    message = with_field(message, "tool_calls", Value::list(std::move(calls)));
  }
  if (!reasoning.empty()) {
    message = with_field(message, "reasoning_content", reasoning);
  }
  return with_field(message, "content", texts.empty() ? Value("") : Value::list(texts));
}

Value require_content(const Value& message) {
  if (!get_field(message, "content").is_none()) {
    return message;
  }
  if (!is_assistant(message) && !get_field(message, "tool_calls").truth()) {
    jinja::refuse("the message's text is missing: \"content\" is null or absent. Fill it in or remove the example");
  }
  return with_field(message, "content", "");
}

}  // namespace

std::string_view canonical_role(std::string_view role) {
  static const std::vector<std::vector<std::string_view>> aliases = {
      // of the first of each
      {"user", "human", "prompter"},
      {"assistant", "gpt", "model", "chatgpt", "bing", "bard", "bot", "chatbot", "ai"},
      {"system", "developer"},
      {"tool", "observation", "function", "function_response", "tool_response"},
      {"function_call", "tool_call"}};
  const std::string name = lower_case(std::string(trimmed(role)));
  const auto found = std::ranges::find_if(aliases, [&name](const auto& names) { return std::ranges::count(names, name) > 0; });
  return found == aliases.end() ? std::string_view() : found->front();
}

std::vector<Value> normalize_message(Value message) {
  std::vector<Value> messages;
  message = normalize_weight(normalize_role(message));
  if (has_content_parts(message)) {
    message = split_parts(message, messages);
  }
  message = require_content(normalize_calls(message));
  if (messages.empty() || get_field(message, "content").truth() || get_field(message, "tool_calls").truth()) {
    messages.push_back(std::move(message));
  }
  return messages;
}

Value parse_if_string(const Value& value, std::string_view what) {
  if (!value.is_string()) {
    return value;
  }
  const std::string name(what);
  std::string text = *value.string();
  try {
    JsonParser parser;
    return to_jinja(parser.parse(name, text));
  } catch (const Error&) {
    jinja::refuse("{}: the string is not valid JSON: {:?}", what, shortened(*value.string(), 120));
  }
}

}  // namespace rhea
