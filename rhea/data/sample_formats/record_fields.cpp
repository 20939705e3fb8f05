#include "rhea/data/sample_formats/record_fields.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/chat/normalize/response_items.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/gemini_record.h"
#include "rhea/data/sample_formats/logs/logged_messages.h"
#include "rhea/data/sample_formats/values/list_values.h"
#include "rhea/hub/bodies/members.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::vector<jinja::Value> read_response_items(const JsonView& list) {
  std::vector<jinja::Value> messages;
  for (const JsonView& item : list.items()) {
    std::vector<jinja::Value> own;
    if (item.has("role")) {
      own.push_back(read_message(item));  // with its flags and calls
    } else {
      append_response_item(item, own);
    }
    messages.insert(messages.end(), own.begin(), own.end());
  }
  if (messages.empty()) {
    list.refuse("the list has no messages");
  }
  return messages;
}

// In a CSV file, a cell holds the text of a JSON array or a Python list.
JsonView parsed_cell(const JsonView& cell, JsonParser& parser) {
  if (!cell.is_string() || !trimmed(cell.string()).starts_with('[')) {
    return cell;
  }
  const std::optional<JsonView> list = as_structure(cell, parser);
  return list ? *list : parser.parse(cell);  // which says what is wrong
}

}  // namespace

jinja::Value read_tools_cell(const JsonView& cell) {
  JsonParser parser;
  return read_tools(parsed_cell(cell, parser));
}

bool begins_as_structure(std::string_view text) {
  const std::size_t key = text.find_first_not_of("[{ \t\r\n");
  const bool opens_object = text.substr(0, key).find('{') != std::string_view::npos;
  return opens_object && (key == std::string_view::npos || text[key] == '"' || text[key] == '\'');
}

bool is_broken_structure(std::string_view text) {
  JsonParser parser;
  return begins_as_structure(text) && !parse_structure(text, parser);
}

JsonView field_at(const JsonView& record, std::string_view path) {
  auto value = find_field(record, path);
  if (!value) {
    record.refuse("{:?} is missing", path);
  }
  return *std::move(value);
}

std::string field_text(const JsonView& record, std::string_view path) {
  const auto value = find_field(record, path);
  if (!value || value->is_null()) {
    return {};
  }
  return value->is_string() ? std::string(value->string()) : jinja::to_json(to_jinja(*value), {});
}

bool is_spreadsheet_error(std::string_view text) {
  constexpr std::string_view kErrors[] = {"#REF!", "#N/A",   "#VALUE!", "#DIV/0!", "#NAME?",
                                          "#NUM!", "#NULL!", "#SPILL!", "#CALC!",  "#ERROR!"};
  return std::ranges::find(kErrors, trimmed(text)) != std::end(kErrors);
}

std::string cell_defect(std::string_view what, std::string_view text) {
  if (trimmed(text).empty()) {
    return fmt::format("the {} is empty", what);
  }
  return is_spreadsheet_error(text) ? fmt::format("the {} is the spreadsheet error {}", what, trimmed(text)) : "";
}

std::string without_missing_value(std::string text) {
  const std::string_view value = trimmed(text);
  return value == "NaN" || value == "nan" || value == "<NA>" ? "" : std::move(text);
}

std::string response_defect(const std::string& text) {
  return without_missing_value(text) == text ? cell_defect("response", text)
                                             : fmt::format("the response is the missing value {}", trimmed(text));
}

std::string_view without_code_fence(std::string_view text) {
  constexpr std::string_view kFence = "```";
  const std::size_t line_end = text.find('\n');
  if (!text.starts_with(kFence) || !text.ends_with(kFence) || line_end == std::string_view::npos) {
    return text;
  }
  return text.substr(line_end + 1, text.size() - kFence.size() - line_end - 1);
}

std::string with_input(std::string prompt, std::string_view input) {
  if (!trimmed(input).empty()) {
    prompt += prompt.empty() ? "" : "\n\n";
    prompt += input;
  }
  return prompt;
}

std::vector<std::string> text_list(const JsonView& field) {
  std::vector<std::string> texts;
  for (const JsonView& item : field.is_array() ? field.items() : std::vector<JsonView>()) {
    if (!item.is_string()) {
      return {};
    }
    texts.emplace_back(item.string());
  }
  return texts;
}

std::string system_text(const JsonView& record, std::string_view path) {
  const auto value = find_field(record, path);
  return !value || value->is_null() ? "" : system_text(*value);
}

std::string system_text(const JsonView& value) {
  if (value.is_array()) {
    std::vector<std::string_view> blocks;
    std::ranges::transform(value.items(), std::back_inserter(blocks),
                           [](const JsonView& block) { return block["text"].string(); });
    return fmt::to_string(fmt::join(blocks, "\n"));
  }
  return is_gemini_message(value) ? content_text(read_gemini_message(value).back()) : std::string(value.string());
}

std::vector<jinja::Value> read_conversation(const JsonView& field) {
  JsonParser parser;
  const JsonView list = parsed_cell(field, parser);
  if (const std::vector<JsonView> items = list.items(); items.size() == 1 && items.front().is_array()) {
    return read_conversation(items.front());  // BFCL has a list of messages per turn
  }
  if (!is_gemini_chat(list)) {
    return join_split_turns(
        without_commentary(has_response_items(list) ? read_response_items(list) : read_messages_with_lists(list)));
  }
  std::vector<jinja::Value> messages;
  for (const JsonView& message : list.items()) {
    std::ranges::move(read_gemini_message(message), std::back_inserter(messages));
  }
  return messages;
}

std::vector<jinja::Value> transcript_turns(std::string_view prompt) {
  constexpr std::string_view kAssistant = "\nAssistant:";
  prompt = trimmed(prompt);
  const std::string_view human = prompt.starts_with("User:") ? "\nUser:" : "\nHuman:";
  if (!prompt.starts_with(human.substr(1)) || !prompt.ends_with(kAssistant)) {
    return {};
  }
  prompt.remove_prefix(human.size() - 1);
  std::vector<jinja::Value> turns;
  for (bool is_human = true; !prompt.empty(); is_human = !is_human) {
    const std::string_view next = is_human ? kAssistant : human;
    const std::size_t end = prompt.find(next);
    if (end == std::string_view::npos) {
      return {};
    }
    turns.push_back(make_message(is_human ? "user" : "assistant", trimmed(prompt.substr(0, end))));
    prompt.remove_prefix(end + next.size());
  }
  return turns;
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
  const bool has_messages = has_key_text(text, "role") && has_key_text(text, "content");
  const bool has_calls = has_key_text(text, "call_id") && text.find("\"function_call") != std::string::npos;
  const bool is_list = field.is_array() || (trimmed(text).starts_with("[{") && (has_messages || has_calls));
  const auto added = is_list ? read_conversation(field) : std::vector{make_message(role, text)};
  messages.insert(messages.end(), added.begin(), added.end());
}

void mask_messages(std::span<jinja::Value> messages) {
  for (jinja::Value& message : messages) {
    message = with_field(message, "weight", 0);
  }
}

bool has_prompt_field(const JsonView& record) {
  return std::ranges::any_of(kPromptNames, [&record](std::string_view name) { return match_field(record, name).has_value(); });
}

bool is_blank_record(const JsonView& record) {
  if (!record.is_object()) {
    return false;
  }
  const auto fields = record.fields();
  const auto is_blank = [](const auto& field) { return field.second.is_null() || field.first == "prediction_note"; };
  return !fields.empty() && std::ranges::all_of(fields, is_blank);
}

}  // namespace rhea
