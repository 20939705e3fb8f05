#include "rhea/data/table/response_lines.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/config/spec/dataset_spec.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_text.h"
#include "rhea/core/json_view.h"
#include "rhea/core/text.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

std::optional<std::string> decoded_json_string(std::string_view text) {
  if (!text.starts_with('"') || !text.ends_with('"') || text.find('\0') != std::string_view::npos || !is_valid_json(text)) {
    return std::nullopt;
  }
  return parse_json(text).get<std::string>();
}

// Chat templates strip all of Unicode's white space from the ends of a message.
bool survives_in_line(std::string_view text) {
  return !text.empty() && std::ranges::none_of(text, [](unsigned char c) { return c < ' '; }) &&
         !is_white_space(first_character(text).code) && !is_white_space(last_character(text).code);
}

std::size_t find_key_colon(std::string_view line) {
  std::size_t colon = line.find(':');
  while (colon != std::string_view::npos && line.starts_with('"') && !decoded_json_string(line.substr(0, colon))) {
    colon = line.find(':', colon + 1);
  }
  return colon;
}

std::string text_of_line_part(std::string_view part) {
  return decoded_json_string(trimmed(part)).value_or(std::string(trimmed(part)));
}

std::string cell_of_json_value(const JsonView& value) {
  if (value.is_null()) {
    return {};
  }
  return value.is_string() ? std::string(value.string()) : jinja::to_json(to_jinja(value), {});
}

}  // namespace

// A response that begins with a bracket could pass for JSON, reasoning or a tool call.
std::string line_key(std::string_view name) {
  const bool is_plain = survives_in_line(name) && name.find(':') == std::string_view::npos && name.find_first_of("\"{[<") != 0;
  return (is_plain ? std::string(name) : json_string(name)) + ":";
}

std::string line_value(const std::string& text) {
  return survives_in_line(text) && !decoded_json_string(text) ? text : json_string(text);
}

std::string write_lines(const TableSpec& table, std::span<const NamedCell> cells) {
  std::vector<std::string> lines;
  for (const auto& [name, text] : cells) {
    lines.push_back(line_key(name) + (text.empty() ? "" : " " + line_value(text)));
  }
  return lines.empty() ? line_key(table.outputs.front().name) : fmt::to_string(fmt::join(lines, "\n"));
}

std::optional<std::vector<ResponseLine>> read_lines(std::string_view text) {
  std::vector<ResponseLine> lines;
  for (std::size_t begin = text.find_first_not_of(kSpaces); begin != std::string_view::npos;) {
    const std::string_view line = trimmed(text.substr(begin, text.find('\n', begin) - begin));
    const std::size_t colon = find_key_colon(line);
    if (colon == std::string_view::npos) {
      return std::nullopt;
    }
    lines.push_back(
        {.cell = {.name = text_of_line_part(line.substr(0, colon)), .text = text_of_line_part(line.substr(colon + 1))},
         .key = {.begin = begin, .end = begin + colon + 1},
         .end = begin + line.size()});
    begin = text.find_first_not_of(kSpaces, lines.back().end);
  }
  return lines.empty() ? std::nullopt : std::optional(std::move(lines));
}

std::string json_of_lines(const TableSpec& table, const std::string& response) {
  const std::optional<std::vector<ResponseLine>> lines = read_lines(response);
  if (!lines) {
    return response;
  }
  std::set<std::string> seen;
  std::vector<std::string> members;
  for (const ResponseLine& line : *lines) {
    const auto& [name, text] = line.cell;
    const OutputColumn* column = table.find_output(name);
    if (column == nullptr || !seen.insert(name).second) {
      return response;
    }
    if (lines->size() == 1 && text.empty() && !table.writes_null(name, std::vector<std::string>(table.outputs.size()))) {
      return "{}";
    }
    members.push_back(json_string(name) + ": " + (text.empty() ? "null" : cell_json(column->type, text)));
  }
  return fmt::format("{{{}}}", fmt::join(members, ", "));
}

std::string lines_of_json(const TableSpec& table, const std::string& response) {
  const std::string place = "response";
  std::string padded = response;
  std::vector<NamedCell> cells;
  try {
    JsonParser parser;
    for (const auto& [name, value] : parser.parse(place, padded).fields()) {
      cells.push_back({.name = std::string(name), .text = cell_of_json_value(value)});
    }
  } catch (const Error&) {
    return response;
  }
  return write_lines(table, cells);
}

std::shared_ptr<const TableSpec> table_of_lines(const DatasetConfig& dataset) {
  std::optional<TableSpec> table = trained_table(dataset);
  if (!table && dataset.spec != nullptr && (!is_table(dataset) || dataset.response_form == "lines")) {
    table = dataset.spec->table;
  }
  return table && table->writes_lines ? std::make_shared<const TableSpec>(std::move(*table)) : nullptr;
}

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
