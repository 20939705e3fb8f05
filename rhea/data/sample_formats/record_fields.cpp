#include "rhea/data/sample_formats/record_fields.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/text.h"

namespace rhea {

JsonView parsed_cell(const JsonView& cell, JsonParser& parser) {
  return cell.is_string() && trimmed(cell.string()).starts_with('[') ? parser.parse(cell) : cell;
}

std::string field_text(const JsonView& record, std::string_view field) {
  if (field.empty() || !record.has(field)) {
    return {};
  }
  const JsonView value = record[field];
  return value.is_string() ? std::string(value.string()) : jinja::to_json(to_jinja(value), {});
}

void append_history(const JsonView& cell, std::vector<jinja::Value>& messages) {
  JsonParser parser;
  for (const JsonView& exchange : parsed_cell(cell, parser).items()) {
    if (exchange.is_object()) {
      messages.push_back(read_message(exchange));
      continue;
    }
    const std::vector<JsonView> pair = exchange.items();
    if (pair.size() != 2) {
      exchange.refuse("expected [prompt, response]");
    }
    messages.push_back(make_message("user", pair[0].string()));
    messages.push_back(make_message("assistant", pair[1].string()));
  }
}

bool has_key_text(const std::string& text, std::string_view key) {
  return text.find(fmt::format("\"{}\":", key)) != std::string::npos || text.find(fmt::format("'{}':", key)) != std::string::npos;
}

void append_turn(const JsonView& field, std::string_view role, const std::string& text, std::vector<jinja::Value>& messages) {
  JsonParser parser;
  const bool is_list =
      field.is_array() || (trimmed(text).starts_with("[{") && has_key_text(text, "role") && has_key_text(text, "content"));
  const auto added = is_list ? read_messages(parsed_cell(field, parser)) : std::vector{make_message(role, text)};
  messages.insert(messages.end(), added.begin(), added.end());
}

}  // namespace rhea
