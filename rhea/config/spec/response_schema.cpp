// The JSON schema under which a table model decodes.

#include "rhea/config/spec/table_spec.h"
#include "rhea/core/json_string.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::string json_values(std::vector<std::string> cells, CellType type = CellType::kText) {
  for (std::string& cell : cells) {
    cell = cell_json(type, cell);
  }
  return fmt::format("[{}]", fmt::join(cells, ", "));
}

std::string literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char c : text) {
    pattern.append(std::string_view(R"(\^$.|?*+()[]{})").find(c) != std::string_view::npos ? "\\" : "").push_back(c);
  }
  return pattern;
}

std::string set_pattern(const ColumnRule& rule) {
  constexpr std::size_t kMostCounted = 12;  // a counted repetition is unrolled
  std::vector<std::string> labels;
  std::ranges::transform(rule.labels, std::back_inserter(labels), literal_pattern);
  const std::string more =
      labels.size() <= kMostCounted ? fmt::format("{{0,{}}}", std::max<std::size_t>(labels.size(), 2) - 1) : "*";
  return fmt::format("({0})({1}({0})){2}", fmt::join(labels, "|"), literal_pattern(rule.separator), more);
}

std::string column_json_schema(const OutputColumn& column, const ColumnRule& rule) {
  if (!rule.labels.empty() && rule.separator.empty()) {
    return fmt::format(R"({{"type": "array", "items": {{"enum": {}}}, "maxItems": {}}})", json_values(rule.labels),
                       rule.labels.size());
  }
  if (!rule.labels.empty()) {
    return fmt::format(R"({{"type": "string", "pattern": {}}})", json_string("^" + set_pattern(rule) + "$"));
  }
  if (column.type != CellType::kBoolean && !column.values.empty()) {
    return fmt::format(R"({{"enum": {}}})", json_values(column.values, column.type));
  }
  switch (column.type) {
    case CellType::kText: return R"({"type": "string"})";
    case CellType::kBoolean: return R"({"type": "boolean"})";
    case CellType::kJson: return R"({"type": ["array", "object", "string"]})";
    default: return R"({"type": ["number", "string"]})";
  }
}

std::string single_column_schema(const OutputColumn& column, const ColumnRule& rule, bool is_of_classifier) {
  if (!rule.labels.empty() && rule.separator.empty()) {
    return column_json_schema(column, rule);
  }
  if (!rule.labels.empty()) {
    return fmt::format(R"({{"x-unquoted": true, "pattern": {}}})", json_string(set_pattern(rule)));
  }
  const auto values = column.type == CellType::kBoolean ? std::vector<std::string>{"false", "true"} : column.values;
  const std::string end = is_of_classifier ? R"(, "x-end": )" + json_string(kLabelEnd) : "";
  return values.empty() ? "" : fmt::format(R"({{"x-unquoted": true, "enum": {}{}}})", json_values(values), end);
}

}  // namespace

std::string table_spec_response_schema(const TableSpec& schema) {
  if (schema.outputs.size() == 1) {
    return single_column_schema(schema.outputs.front(), schema.rule(schema.outputs.front().name), schema.is_of_classifier());
  }
  std::vector<std::string> properties;
  std::vector<std::string> required;
  for (const OutputColumn& column : schema.outputs) {
    std::string value = column_json_schema(column, schema.rule(column.name));
    if (schema.nulls && column.is_slot) {
      value = fmt::format(R"({{"anyOf": [{}, {{"type": "null"}}]}})", value);
    }
    properties.push_back(json_string(column.name) + ": " + value);
    if (!column.may_be_empty) {
      required.push_back(column.name);
    }
  }
  return fmt::format(R"({{"type": "object", "properties": {{{}}}, "required": {}, "additionalProperties": false}})",
                     fmt::join(properties, ", "), json_values(required));
}

}  // namespace rhea
