#include "rhea/chat/normalize/message_fields.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {

jinja::Value get_field(const jinja::Value& object, std::string_view key) {
  const jinja::Value* found = object.dictionary() != nullptr ? object.dictionary()->find(key) : nullptr;
  return found != nullptr ? *found : jinja::Value();
}

jinja::Value first_field(const jinja::Value& object, std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys) {
    if (jinja::Value value = get_field(object, key); !value.is_none()) {
      return value;
    }
  }
  return {};
}

std::string_view string_field(const jinja::Value& object, std::string_view key) {
  const jinja::Value* found = object.dictionary() != nullptr ? object.dictionary()->find(key) : nullptr;
  return found != nullptr && found->is_string() ? std::string_view(*found->string()) : std::string_view();
}

std::vector<jinja::Value> list_field(const jinja::Value& object, std::string_view key) {
  const jinja::Value field = get_field(object, key);
  return field.is_list_or_tuple() ? field.sequence()->items : std::vector<jinja::Value>();
}

jinja::Value with_field(const jinja::Value& object, std::string_view key, const jinja::Value& value) {
  if (object.dictionary() == nullptr) {
    jinja::refuse("expected an object with \"{}\", found {}", key, object.kind());
  }
  std::vector<std::pair<std::string, jinja::Value>> items = object.dictionary()->items;
  items.emplace_back(key, value);
  return jinja::Value::dictionary(std::move(items));
}

jinja::Value make_text_part(std::string_view text) {
  return jinja::Value::dictionary({{"type", "text"}, {"text", text}});
}

bool has_text_parts(const jinja::Value& message) {
  const std::vector<jinja::Value> parts = list_field(message, "content");
  return !parts.empty() && std::ranges::all_of(parts, [](const jinja::Value& part) {
    return string_field(part, "type") == "text" && get_field(part, "text").is_string();
  });
}

std::string content_text(const jinja::Value& message) {
  const jinja::Value content = get_field(message, "content");
  if (content.is_string() || content.is_none()) {
    return std::string(string_field(message, "content"));
  }
  if (!has_text_parts(message)) {
    return jinja::to_json(content, {});
  }
  std::string text;
  for (const jinja::Value& part : content.sequence()->items) {
    text += string_field(part, "text");
  }
  return text;
}

std::size_t inline_thought_end(std::string_view content) {
  const std::size_t first = content.find(kThinkClose);
  std::size_t close = first;
  while (close != std::string_view::npos && is_mentioned(content, close, kThinkClose.size())) {
    close = content.find(kThinkClose, close + 1);
  }
  return close == std::string_view::npos && trimmed(content).starts_with(kThinkOpen) ? first : close;
}

std::string reasoning_of(const jinja::Value& message) {
  for (const std::string_view key : kReasoningKeys) {
    if (const std::string_view field = trimmed(string_field(message, key)); !field.empty()) {
      return std::string(field);
    }
  }
  const std::string content = is_assistant(message) ? content_text(message) : "";
  const std::size_t close = inline_thought_end(content);
  const std::string_view thought = trimmed(std::string_view(content).substr(0, close == std::string::npos ? 0 : close));
  return std::string(trimmed(thought.substr(thought.starts_with(kThinkOpen) ? kThinkOpen.size() : 0)));
}

jinja::Value without_reasoning(jinja::Value message) {
  if (!is_assistant(message)) {
    return message;
  }
  for (const std::string_view key : kReasoningKeys) {
    if (!get_field(message, key).is_none()) {
      message = with_field(message, key, {});
    }
  }
  const std::string content = content_text(message);
  const std::size_t close = inline_thought_end(content);
  if (close == std::string::npos) {
    return message;
  }
  const std::string answer =
      content.substr(std::min(content.find_first_not_of(kSpaces, close + kThinkClose.size()), content.size()));
  return with_field(message, "content",
                    has_text_parts(message) ? jinja::Value::list({make_text_part(answer)}) : jinja::Value(answer));
}

std::vector<std::size_t> indices_of(const std::vector<jinja::Value>& messages, bool (*is_wanted)(const jinja::Value&)) {
  std::vector<std::size_t> indices;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    if (is_wanted(messages[i])) {
      indices.push_back(i);
    }
  }
  return indices;
}

bool is_masked(const jinja::Value& message) {
  return jinja::to_number(get_field(message, "weight")) == 0.0;
}

}  // namespace rhea
