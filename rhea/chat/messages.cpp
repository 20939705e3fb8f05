#include "rhea/chat/messages.h"

#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/core/json_element.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rhea {
namespace {

using jinja::Value;

Value convert(simdjson::dom::element element) {
  switch (element.type()) {
    case simdjson::dom::element_type::NULL_VALUE: return {};
    case simdjson::dom::element_type::BOOL: return element.get_bool().value_unsafe();
    case simdjson::dom::element_type::INT64: return element.get_int64().value_unsafe();
    case simdjson::dom::element_type::DOUBLE: return element.get_double().value_unsafe();
    case simdjson::dom::element_type::STRING: return element.get_string().value_unsafe();
    case simdjson::dom::element_type::ARRAY: {
      const simdjson::dom::array array = element.get_array().value_unsafe();
      std::vector<Value> items;
      for (const simdjson::dom::element item : array) {
        items.push_back(convert(item));
      }
      return Value::list(std::move(items));
    }
    case simdjson::dom::element_type::OBJECT: {
      const simdjson::dom::object object = element.get_object().value_unsafe();
      std::vector<std::pair<std::string, Value>> items;
      for (const auto [key, item] : object) {
        items.emplace_back(key, convert(item));
      }
      return Value::dictionary(std::move(items));
    }
    default:  // UINT64, or in newer versions of simdjson BIGINT
      jinja::refuse("the integer {} is too large for a 64-bit integer", simdjson::minify(element));
  }
}

Value from_sharegpt(const JsonView& message) {
  const std::string_view from = message["from"].string();
  if (canonical_role(from).empty()) {
    message["from"].refuse("{:?} is not a known speaker: expected human, gpt, system, tool, observation or function_call", from);
  }
  const Value written = to_jinja(message);
  return with_field(with_field(written, "role", from), "content", get_field(written, "value"));
}

std::vector<Value> read_normalized(const JsonView& message) {
  if (!message.is_object() || (!message.has("role") && !message.has("from"))) {
    message.refuse("expected an object with \"role\" and \"content\" (OpenAI) or \"from\" and \"value\" (ShareGPT){}",
                   message.is_object() ? "; it has " + list_fields(message) : "");
  }
  (void)message.string("role", "");  // rejects other types
  try {
    return normalize_message(message.has("role") ? to_jinja(message) : from_sharegpt(message));
  } catch (const jinja::Problem& problem) {
    message.refuse("{}", problem.what());
  }
}

}  // namespace

Value to_jinja(const JsonView& value) {
  try {
    return convert(element_of(value));
  } catch (const jinja::Problem& problem) {
    value.refuse("{}", problem.what());
  }
}

bool is_assistant(const Value& message) {
  return string_field(message, "role") == "assistant";
}

Value make_message(std::string_view role, std::string_view content) {
  return Value::dictionary({{"role", role}, {"content", content}});
}

Value make_tool_call(const Value& id, const Value& name, const Value& arguments) {
  return Value::dictionary(
      {{"id", id}, {"type", "function"}, {"function", Value::dictionary({{"name", name}, {"arguments", arguments}})}});
}

Value make_calling_message(std::vector<Value> calls, std::string_view content) {
  return with_field(make_message("assistant", content), "tool_calls", Value::list(std::move(calls)));
}

Value read_message(const JsonView& message) {
  const std::vector<Value> messages = read_normalized(message);
  if (messages.size() > 1) {
    message.refuse("its tool results make this several messages; put it in a list");
  }
  return messages.front();
}

std::vector<Value> read_messages(const JsonView& list) {
  std::vector<Value> messages;
  for (const JsonView& message : list.items()) {
    std::ranges::move(read_normalized(message), std::back_inserter(messages));
  }
  if (messages.empty()) {
    list.refuse("the list has no messages");
  }
  return messages;
}

Value read_tools(const JsonView& tools) {
  if (tools.is_string() && tools.string().empty()) {
    return {};
  }
  JsonParser parser;
  const JsonView list = tools.is_string() ? parser.parse(tools) : tools;
  return list.items().empty() ? Value() : to_jinja(list);
}

}  // namespace rhea
