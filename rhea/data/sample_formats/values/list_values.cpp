#include "rhea/data/sample_formats/values/list_values.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/normalize_message.h"
#include "rhea/data/readers/field_names.h"

#include <algorithm>

namespace rhea {
namespace {

std::string_view string_member(const JsonView& object, std::string_view name) {
  return object.is_object() && object.has(name) && object[name].is_string() ? object[name].string() : "";
}

std::string_view known_speaker(const JsonView& message) {
  const std::string_view role = string_member(message, "role");
  return canonical_role(role.empty() ? string_member(message, "from") : role);
}

bool resembles_message(const JsonView& item) {
  if (item.is_array()) {
    return std::ranges::any_of(item.items(), resembles_message);
  }
  return !known_speaker(item).empty() || (item.is_object() && item.has("role") && item.has("content"));
}

// Includes the parts that Rhea rejects, so that an image is never trained on as JSON.
bool names_part_kind(std::string_view name) {
  constexpr auto kKinds = std::to_array<std::string_view>(
      {"text", "thinking", "reasoning", "refusal", "tool", "function", "image", "audio", "video", "file", "document"});
  return std::ranges::any_of(kKinds, [name](std::string_view kind) { return name.starts_with(kind) || name.ends_with(kind); });
}

bool is_typed_part(const JsonView& item) {
  return names_part_kind(string_member(item, "type"));
}

bool resembles_content_part(const JsonView& item) {
  if (!string_member(item, "type").empty()) {
    return is_typed_part(item);
  }
  return item.is_object() && std::ranges::all_of(item.names(), [](std::string_view name) {
           return names_part_kind(name) || name == "type" || name == "value" || name == "content" || name == "cache_control";
         });
}

bool is_nested_value(const JsonView& item) {
  return item.is_object() || item.is_array();
}

std::string last_word_of(std::string_view path) {
  const std::string name = canonical_field_name(path);
  return name.substr(name.find_last_of("_.") + 1);
}

// Bare strings and objects without a type are content parts only in chats whose prompts are lists too.
bool has_data_content(const JsonView& message, bool has_plain_prompts) {
  const std::string_view speaker = known_speaker(message);
  if (speaker != "assistant" && speaker != "user") {
    return false;
  }
  const auto content = message.find(message.has("role") ? "content" : "value");
  if (!content || !content->is_array()) {
    return false;
  }
  const std::vector<JsonView> items = content->items();
  if (speaker == "assistant" && has_plain_prompts && !message.has("tool_calls") && !message.has("function_call")) {
    return std::ranges::none_of(items, is_typed_part);
  }
  return !std::ranges::all_of(items, &JsonView::is_string) && std::ranges::none_of(items, resembles_content_part);
}

bool is_plain_prompt(const JsonView& message) {
  return known_speaker(message) == "user" && !string_member(message, message.has("role") ? "content" : "value").empty();
}

}  // namespace

bool is_list_response(const JsonView& record, std::string_view path) {
  constexpr auto kCollections =
      std::to_array<std::string_view>({"tags", "labels", "entities", "keywords", "categories", "topics"});
  const auto field = find_field(record, path);
  if (!field || !field->is_array()) {
    return false;
  }
  if (path.ends_with(kWholeList) || is_one_of_fields(last_word_of(path), kCollections)) {
    return true;
  }
  const std::vector<JsonView> items = field->items();
  if (std::ranges::any_of(items, is_nested_value)) {
    return std::ranges::none_of(items, resembles_message) && !std::ranges::all_of(items, is_typed_part);
  }
  // In question answering, a list holds alternatives, and an empty one marks a question without an answer.
  const bool holds_alternatives = canonical_field_name(path).find("answer") != std::string::npos;
  return !holds_alternatives && std::ranges::none_of(items, &JsonView::is_string);
}

bool is_list_prompt(const JsonView& record, std::string_view path) {
  const auto field = find_field(record, path);
  if (!field || !field->is_array()) {
    return false;
  }
  const std::string word = last_word_of(path);
  return path.ends_with(kWholeList) || word == "tokens" || word == "words";
}

std::vector<jinja::Value> read_messages_with_lists(const JsonView& list) {
  const std::vector<JsonView> written = list.items();
  const bool has_plain_prompts = std::ranges::any_of(written, is_plain_prompt);
  const auto has_data = [has_plain_prompts](const JsonView& message) { return has_data_content(message, has_plain_prompts); };
  if (std::ranges::none_of(written, has_data)) {
    return read_messages(list);
  }
  std::vector<jinja::Value> messages = jinja::iterate(to_jinja(list));
  for (std::size_t i = 0; i < written.size(); ++i) {
    if (has_data(written[i])) {
      const std::string_view key = written[i].has("role") ? "content" : "value";
      messages[i] = with_field(messages[i], key, jinja::to_json(get_field(messages[i], key), {}));
    }
  }
  std::string json = jinja::to_json(jinja::Value::list(std::move(messages)), {});
  JsonParser parser;
  return read_messages(JsonView(list.file(), list.key(), parser.parse(list.file(), json).element()));
}

}  // namespace rhea
