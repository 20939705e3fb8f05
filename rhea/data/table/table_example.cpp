#include "rhea/data/table/table_example.h"

#include "rhea/core/json_string.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/data/pictures/picture_records.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/tokenizers/text/pattern.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <map>

namespace rhea {
namespace {

std::string with_trained_spelling(const OutputColumn& column, const std::string& cell) {
  const auto is_same = [&](const std::string& value) { return column.type == CellType::kBoolean && lower_case(value) == cell; };
  const auto found = std::ranges::find_if(column.values, is_same);
  return found == column.values.end() ? cell : *found;
}

constexpr std::size_t kIsoDateSize = 10;

// pandas writes a spreadsheet's date with a time.
bool is_date_at_midnight(std::string_view text) {
  const std::string_view time = text.substr(std::min(text.size(), kIsoDateSize));
  return (time == " 00:00:00" || time == "T00:00:00") && text.find_first_not_of("0123456789-") == kIsoDateSize;
}

// Returns the outputs that a response names, in its order.
std::vector<std::size_t> written_outputs(const TableSpec& schema, std::string_view prompt, std::span<const std::string> cells) {
  std::vector<std::size_t> outputs;
  std::multimap<std::size_t, std::size_t> slots;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const OutputColumn& column = schema.outputs[i];
    if (cells[i].empty() && !schema.writes_null(column.name, cells)) {
      continue;
    }
    if (column.is_slot) {
      slots.emplace(schema.nulls ? i : find_quotation(prompt, cells[i]), i);
    } else {
      outputs.push_back(i);
    }
  }
  for (const auto& [position, slot] : slots) {
    outputs.push_back(slot);
  }
  return outputs;
}

}  // namespace

std::string table_cell(const JsonView& record, std::string_view column) {
  std::string text = field_text(record, column);
  if (text.ends_with(".0") && !field_at(record, column).is_string()) {
    text.resize(text.size() - 2);  // a spreadsheet shows 3.0 as 3
  }
  if (is_date_at_midnight(text)) {
    text.resize(kIsoDateSize);
  }
  replace_all(text, "\r\n", "\n");
  return std::string(trimmed(text));
}

std::vector<std::string> table_cells(const JsonView& record, std::span<const std::string> columns) {
  std::vector<std::string> cells;
  for (const std::string& column : columns) {
    cells.push_back(table_cell(record, column));
  }
  return cells;
}

std::string plain_label(std::string_view cell) {
  std::string label;
  for_each_character(cell, [&label](const Character& character) {
    if (character.code == '\n' || !is_white_space(character.code)) {
      label += character.bytes;
    } else if (!label.ends_with(' ')) {
      label += ' ';
    }
  });
  return to_normal_form(NormalForm::kNfc, trimmed(label));
}

LabelSpellings::LabelSpellings(const OutputColumn& column) : has_labels_(!column.values.empty()) {
  for (const std::string& value : column.values) {
    if (const std::string plain = plain_label(value); plain != value) {
      others_[value] = value;
      others_.try_emplace(plain, std::ranges::count(column.values, plain) > 0 ? plain : value);
    }
  }
}

std::string LabelSpellings::label_of(const std::string& cell) const {
  if (!has_labels_ || others_.contains(cell)) {
    return has_labels_ ? others_.at(cell) : cell;
  }
  const std::string plain = plain_label(cell);
  return others_.contains(plain) ? others_.at(plain) : plain;
}

std::vector<std::string> LabelSpellings::identity() const {
  std::vector<std::string> spellings(has_labels_ ? 1 : 0, "any label");
  for (const auto& [spelling, label] : others_) {
    spellings.push_back(label);
  }
  return spellings;
}

std::string table_prompt(std::span<const std::string> names, std::span<const std::string> cells) {
  if (names.size() == 1) {
    return cells.front();
  }
  const std::vector<std::string> texts = without_placeholders(cells);
  if (names.size() == 2 && std::ranges::count_if(texts, has_picture) == 1 && std::ranges::count(texts, "") == 0) {
    return has_picture(texts[0]) ? texts[0] + texts[1] : texts[1] + texts[0];  // a picture and a question, as in a chat
  }
  std::vector<std::string> lines;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!texts[i].empty()) {
      const bool is_boolean = type_of_text(texts[i]) == CellType::kBoolean;  // which each kind of file spells differently
      lines.push_back(names[i] + ": " + (is_boolean ? lower_case(texts[i]) : texts[i]));
    }
  }
  return fmt::to_string(fmt::join(lines, "\n"));
}

std::string table_response(const TableSpec& schema, std::string_view prompt, std::span<const std::string> cells) {
  if (schema.outputs.size() == 1) {
    return schema.outputs.front().type == CellType::kBoolean ? lower_case(cells.front()) : cells.front();
  }
  std::vector<std::string> members;
  for (const std::size_t i : written_outputs(schema, prompt, cells)) {
    const OutputColumn& column = schema.outputs[i];
    members.push_back(json_string(column.name) + ": " + (cells[i].empty() ? "null" : cell_json(column.type, cells[i])));
  }
  return fmt::format("{{{}}}", fmt::join(members, ", "));
}

std::string written_response(const TableSpec& schema, std::string_view prompt, std::span<const std::string> cells) {
  if (!schema.writes_lines) {
    return table_response(schema, prompt, cells);
  }
  std::vector<NamedCell> named;
  for (const std::size_t i : written_outputs(schema, prompt, cells)) {
    const OutputColumn& column = schema.outputs[i];
    const bool is_boolean = column.type == CellType::kBoolean && type_of_text(cells[i]) == CellType::kBoolean;
    named.push_back({.name = column.name, .text = is_boolean ? lower_case(cells[i]) : cells[i]});
  }
  return write_lines(schema, named);
}

std::optional<std::vector<std::string>> cells_of_response(const TableSpec& schema, std::string response) {
  if (schema.outputs.size() == 1) {
    return std::vector{with_trained_spelling(schema.outputs.front(), response)};
  }
  const std::string place = "response";
  std::vector<std::string> cells;
  try {
    JsonParser parser;
    const JsonView object = parser.parse(place, response);
    object.refuse_repeated_names();
    for (const OutputColumn& column : schema.outputs) {
      cells.push_back(object.has(column.name) ? with_trained_spelling(column, field_text(object, column.name)) : "");
    }
  } catch (const Error&) {
    return std::nullopt;
  }
  return cells;
}

std::size_t find_quotation(std::string_view prompt, std::string_view cell, std::size_t from) {
  const auto is_inside_word = [prompt](std::size_t at) {
    const auto is_letter = [](unsigned char c) { return std::isalnum(c) != 0; };
    return at > 0 && at < prompt.size() && is_letter(prompt[at - 1]) && is_letter(prompt[at]);
  };
  std::size_t at = prompt.find(cell, from);
  while (at != std::string_view::npos && (is_inside_word(at) || is_inside_word(at + cell.size()))) {
    at = prompt.find(cell, at + 1);
  }
  return at;
}

std::vector<std::string> other_columns(const JsonView& record, std::span<const std::string> used) {
  std::vector<std::string_view> names = record.names();
  for (const std::string& column : used) {
    std::erase(names, root_field(record, column));
  }
  return {names.begin(), names.end()};
}

}  // namespace rhea
