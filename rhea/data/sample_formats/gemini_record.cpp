#include "rhea/data/sample_formats/gemini_record.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"

namespace rhea {
namespace {

// Returns the part as normalize_message() knows it. The REST API writes names in camel case, and the Python SDK in snake case.
jinja::Value gemini_content_part(const JsonView& written) {
  jinja::Value part = to_jinja(written);
  if (part.is_string()) {
    return part;
  }
  if (const jinja::Value call = first_field(part, {"functionCall", "function_call"}); call.dictionary() != nullptr) {
    return with_field(call, "type", "tool_call");
  }
  if (!get_field(part, "text").is_string()) {
    written.refuse("this part has no text; only text can be trained on");
  }
  const bool is_thought = get_field(part, "thought").truth() || string_field(part, "type") == "reasoning";
  return with_field(part, "type", is_thought ? "thinking" : "text");
}

// Returns the message without its parts. Its other keys may keep it out of the loss, or are named as unknown.
jinja::Value with_other_keys(const JsonView& message) {
  jinja::Value own = make_message(message.string("role", "user"), "");
  for (const auto& [name, value] : message.fields()) {
    if (name != "role" && name != "parts") {
      own = with_field(own, name, to_jinja(value));
    }
  }
  return own;
}

}  // namespace

bool is_gemini_message(const JsonView& message) {
  return message.is_object() && message.has("parts") && !message.has("content") && !message.has("value");
}

bool is_gemini_chat(const JsonView& list) {
  const std::vector<JsonView> items = list.is_array() ? list.items() : std::vector<JsonView>();
  return !items.empty() && is_gemini_message(items.front());
}

std::vector<jinja::Value> read_gemini_message(const JsonView& message) {
  const JsonView written = message["parts"];
  std::vector<jinja::Value> messages;
  std::vector<jinja::Value> parts;
  for (const JsonView& part : written.is_array() ? written.items() : std::vector{written}) {
    const jinja::Value result = first_field(to_jinja(part), {"functionResponse", "function_response"});
    if (result.is_none()) {
      parts.push_back(gemini_content_part(part));
      continue;
    }
    const std::string content = jinja::to_json(get_field(result, "response"), {});
    messages.push_back(with_field(make_message("tool", content), "name", get_field(result, "name")));
  }
  if (parts.empty() && !messages.empty()) {
    return messages;
  }
  try {
    const auto normalized =
        normalize_message(with_field(with_other_keys(message), "content", jinja::Value::list(std::move(parts))));
    messages.push_back(with_field(normalized.back(), "content", content_text(normalized.back())));
  } catch (const jinja::Problem& problem) {
    message.refuse("{}", problem.what());
  }
  return messages;
}

jinja::Value with_gemini_functions(const jinja::Value& tools) {
  if (!tools.is_list_or_tuple()) {
    return tools;
  }
  std::vector<jinja::Value> flat;
  for (const jinja::Value& tool : tools.sequence()->items) {
    const jinja::Value functions = first_field(tool, {"functionDeclarations", "function_declarations"});
    if (!functions.is_list_or_tuple()) {
      flat.push_back(tool);
      continue;
    }
    for (const jinja::Value& function : functions.sequence()->items) {
      flat.push_back(jinja::Value::dictionary({{"type", "function"}, {"function", function}}));
    }
  }
  return jinja::Value::list(std::move(flat));
}

}  // namespace rhea
