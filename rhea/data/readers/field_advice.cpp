#include "rhea/data/readers/field_advice.h"

#include "rhea/data/readers/field_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>

namespace rhea {
namespace {

struct Look {
  std::string_view what;  // "chats"
  std::string options;    // "chat", with what else must be set
};

// The first of the names that is a field; empty if none is.
std::string_view first_of(std::span<const std::string> fields, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    if (std::find(fields.begin(), fields.end(), name) != fields.end()) {
      return name;
    }
  }
  return {};
}

std::string instruct_options(std::string_view question, std::string_view answer) {
  std::string map = answer == "output" ? "" : fmt::format("output={}", answer);
  if (question != "instruction") {
    map += fmt::format("{}instruction={}", map.empty() ? "" : ",", question);
  }
  return map.empty() ? "instruct" : fmt::format("instruct dataset.column_map={}", map);
}

std::optional<Look> look_of(std::span<const std::string> fields) {
  if (!first_of(fields, {"messages", "conversations"}).empty()) {
    return Look{"chats", "chat"};
  }
  const std::string_view question = first_of(fields, {"instruction", "prompt", "question"});
  const std::string_view answer = first_of(fields, {"output", "response", "answer", "completion"});
  if (!question.empty() && !answer.empty()) {
    return Look{"prompts and answers", instruct_options(question, answer)};
  }
  return std::nullopt;
}

}  // namespace

std::string text_field_advice(std::span<const std::string> fields, const SourceOptionNames& options) {
  if (!first_of(fields, {"chosen"}).empty() && !first_of(fields, {"rejected"}).empty()) {
    return ". The records look like preference pairs: use rhea dpo";
  }
  const auto look = look_of(fields);
  if (!look) {
    return fmt::format(". Name the field that holds the text with {}...", options.text_field);
  }
  if (options.format.empty()) {
    return fmt::format(
        ". The records look like {}. This command encodes plain text only; to train on these records, use dataset.format={}",
        look->what, look->options);
  }
  return fmt::format(". The records look like {}: use {}{}. For plain text, name the field that holds it with {}...", look->what,
                     options.format, look->options, options.text_field);
}

std::string layout_advice(const JsonView& row) {
  if (row.has("input_ids")) {
    return ". Records of token ids are not supported: give the texts or chats that they were made from";
  }
  const std::vector<std::string_view> names = row.names();
  const bool may_enclose = !has_known_field_name(std::vector<std::string>(names.begin(), names.end()));
  for (const std::string_view name : names) {
    const std::vector<JsonView> rows = row[name].is_array() ? row[name].items() : std::vector<JsonView>();
    if (may_enclose && !rows.empty() && rows.front().is_object()) {
      return fmt::format(". \"{}\" is an array of objects: if these are the records, write this array alone into the .json file",
                         name);
    }
  }
  return names.size() == 1 ? separator_advice(names.front()) : "";
}

std::string separator_advice(std::string_view name) {
  const std::size_t found = name.find_first_of(";\t|");
  if (found == std::string_view::npos) {
    return "";
  }
  const std::string_view shown = name[found] == '\t' ? "tab" : name.substr(found, 1);
  return fmt::format(". The first line is separated by {}, but the other lines are not", shown);
}

}  // namespace rhea
