#include "rhea/data/table/chat_lines.h"

#include "rhea/chat/normalize/code_fence.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/json_text.h"
#include "rhea/core/text.h"
#include "rhea/data/table/response_lines.h"

#include <nlohmann/json.hpp>

namespace rhea {

std::string ChatLines::describe() const {
  return table == nullptr ? "" : ", as lines of " + table_spec_json(*table);
}

void ChatLines::rewrite_response(std::vector<jinja::Value>& messages) const {
  if (table == nullptr || messages.empty()) {
    return;
  }
  const std::string json = json_in_response(messages.back());
  if (std::string lines = lines_of_json(*table, json); lines != json) {
    messages.back() = with_field(messages.back(), "content", jinja::Value(std::move(lines)));
  }
}

void ChatLines::rewrite_reference(std::vector<jinja::Value>& messages) const {
  if (table == nullptr || messages.empty()) {
    return;
  }
  const std::string json = json_in_response(messages.back());
  const std::string again = json_of_lines(*table, lines_of_json(*table, json));
  if (is_valid_json(json) && is_valid_json(again) && parse_json(json) == parse_json(again)) {
    rewrite_response(messages);
  }
}

std::string json_in_response(const jinja::Value& message) {
  return std::string(without_code_fence(trimmed(content_text(message))));
}

}  // namespace rhea
