#include "rhea/chat/normalize/response_items.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"

#include <algorithm>

namespace rhea {
namespace {

std::string text_of_parts(const JsonView& content) {
  if (content.is_string()) {
    return std::string(content.string());
  }
  std::string text;
  for (const JsonView& part : content.items()) {
    if (!part.has("text")) {
      part.refuse("only text is supported, not {:?}", part.string("type", ""));
    }
    text += part["text"].string();
  }
  return text;
}

jinja::Value& open_response(std::vector<jinja::Value>& messages) {
  if (messages.empty() || !is_assistant(messages.back())) {
    messages.push_back(make_message("assistant", ""));
  }
  return messages.back();
}

void append_message_item(const JsonView& item, std::vector<jinja::Value>& messages) {
  const std::string text = text_of_parts(item["content"]);
  if (item["role"].string() != "assistant") {
    messages.push_back(make_message(item["role"].string(), text));
    return;
  }
  jinja::Value& response = open_response(messages);
  response = with_field(response, "content", content_text(response) + text);
}

void append_call_item(const JsonView& item, std::vector<jinja::Value>& messages) {
  jinja::Value& response = open_response(messages);
  std::vector<jinja::Value> calls = list_field(response, "tool_calls");
  calls.push_back(make_tool_call(item["call_id"].string(), item["name"].string(), item["arguments"].string()));
  response = with_field(response, "tool_calls", jinja::Value::list(std::move(calls)));
}

}  // namespace

void append_response_item(const JsonView& item, std::vector<jinja::Value>& messages) {
  const std::string_view type = item.string("type", "message");
  if (type == "message") {
    append_message_item(item, messages);
  } else if (type == "function_call") {
    append_call_item(item, messages);
  } else if (type == "function_call_output") {
    messages.push_back(jinja::Value::dictionary(
        {{"role", "tool"}, {"tool_call_id", item["call_id"].string()}, {"content", text_of_parts(item["output"])}}));
  } else if (type != "reasoning") {
    item.refuse("items of the type {:?} are not supported", type);
  } else if (item.has("content")) {
    jinja::Value& response = open_response(messages);
    response = with_field(response, "reasoning_content", text_of_parts(item["content"]));
  }
}

bool has_response_items(const JsonView& list) {
  return std::ranges::any_of(list.items(), [](const JsonView& item) {
    if (!item.is_object() || item.has("role") || !item.has("type") || !item["type"].is_string()) {
      return false;
    }
    const std::string_view type = item["type"].string();
    return type == "reasoning" || type.ends_with("_call") || type.ends_with("_call_output");
  });
}

}  // namespace rhea
