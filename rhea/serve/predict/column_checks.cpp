#include "rhea/serve/predict/column_checks.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/sample_formats/column_advice.h"
#include "rhea/data/sample_formats/record_fields.h"
#include "rhea/data/table/table_example.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace rhea {

void require_prompt_columns(const JsonView& header, std::span<const std::string> columns, std::string_view advice) {
  for (const std::string& column : columns) {
    if (!find_field(header, column)) {
      const std::string guess = suggestion(nearest_names(column, other_columns(header, columns)));
      fail_usage("{}: the column {:?} is missing; the rows have {}{} {}", header.file(), column, list_fields(header),
                 guess.empty() ? "." : guess, advice);
    }
  }
}

void reject_header_as_prompt(const JsonView& first, std::span<const std::string> inputs) {
  const std::string line(field_text(first, "prompt"));
  for (const char separator : {'\t', ',', ';'}) {
    for (const auto cell : std::views::split(line, separator)) {
      if (std::ranges::count(inputs, canonical_field_name(std::string(cell.begin(), cell.end())), canonical_field_name) > 0) {
        fail_usage(
            "{}: this line seems to be the header of a table. If so, rename the file to {}. If not, put another line first",
            first.file(), separator == '\t' ? ".tsv" : ".csv");
      }
    }
  }
}

void reject_nested_messages(const JsonView& record, std::string_view field) {
  for (const std::string_view name : record.names()) {
    for (const std::string_view inner : {"messages", "0"}) {
      const std::string path = fmt::format("{}.{}", name, inner);
      const bool is_single_turn = name == field && inner == "0" && !find_field(record, fmt::format("{}.1", name));  // as in BFCL
      if (is_single_turn || (!field.empty() && name != field) || field_text(record, path + ".0.role").empty()) {
        continue;
      }
      std::string map = "messages=" + path;
      if (const std::string tools = fmt::format("{}.tools", name); find_field(record, tools)) {
        map += ",tools=" + tools;
      }
      fail_usage("{}: the messages are nested in {:?}. Add {}", record.file(), name, shell_setting("dataset.column_map", map));
    }
  }
}

std::string doubt_about_prompt(const JsonView& record, const ChatSchema& schema) {
  const auto spaces = [&record](std::string_view name) { return std::ranges::count(field_text(record, name), ' '); };
  std::vector<std::string_view> texts;
  for (const auto& [name, value] : record.fields()) {
    const bool is_text = value.is_string() && (spaces(name) > 2 || canonical_field_name(name) == "text");
    if (is_text && !schema.uses(name) && !is_metadata_field(name) && !is_one_of_fields(name, kResponseNames)) {
      texts.push_back(name);
    }
  }
  if (texts.empty() || schema.prompt.empty()) {
    return {};
  }
  if (canonical_field_name(schema.prompt) == "user" && spaces(schema.prompt) < 2) {
    fail_usage("{}: {:?} looks like a name or an id, not a prompt. Name the columns that the model reads, as in {}",
               record.file(), schema.prompt, columns_setting("dataset.inputs", texts));
  }
  const std::string ignored = fmt::format("{:?}", fmt::join(texts, ", "));
  texts.insert(texts.begin(), {schema.prompt, schema.input});
  std::erase(texts, "");
  return fmt::format("the model does not see the text in {}. If it should, add {}", ignored,
                     columns_setting("dataset.inputs", texts));
}

std::vector<std::string> columns_of_prompt(const ChatSchema& schema) {
  std::vector<std::string> columns;
  for (const std::string_view column :
       {schema.system, schema.tools, schema.history, schema.messages, schema.prompt, schema.input}) {
    if (!column.empty()) {
      columns.emplace_back(column);
    }
  }
  return columns;
}

void log_prompt_columns(const JsonView& header, std::span<const std::string> used) {
  constexpr std::size_t kShownBytes = 1000;
  const std::string ignored = fmt::format("{:?}", fmt::join(other_columns(header, used), ", "));
  log_info("columns used: {:?}; ignored: {}", fmt::join(used, ", "), ignored.empty() ? "none" : shortened(ignored, kShownBytes));
}

}  // namespace rhea
