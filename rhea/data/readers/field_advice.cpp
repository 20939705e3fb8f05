#include "rhea/data/readers/field_advice.h"

#include "rhea/data/readers/field_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace rhea {

std::string text_field_advice(std::span<const std::string> fields, std::string_view text_field_option) {
  if (std::ranges::count(fields, "chosen") > 0 && std::ranges::count(fields, "rejected") > 0) {
    return ". The records look like preference pairs: use rhea dpo";
  }
  const bool are_chats = is_chat_header(fields) || std::ranges::find_first_of(fields, kMessagesNames) != fields.end();
  return fmt::format("{}. Name the field that holds the text with {}...",
                     are_chats ? ". The records look like chats, which a run reads with dataset.format=auto" : "",
                     text_field_option);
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
