#include "rhea/config/spec/table_spec.h"

#include "rhea/core/files.h"
#include "rhea/core/json_string.h"
#include "rhea/core/json_view.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

constexpr auto kCellTypeNames = std::to_array<std::string_view>({"text", "integer", "number", "boolean", "json"});

std::string_view cell_type_name(CellType type) {
  return kCellTypeNames.at(static_cast<std::size_t>(type));
}

std::string json_array_of(std::vector<std::string> texts) {
  std::ranges::transform(texts, texts.begin(), json_string);
  return fmt::format("[{}]", fmt::join(texts, ", "));
}

std::vector<std::string> texts_of_array(const JsonView& array) {
  std::vector<std::string> texts;
  for (const JsonView& item : array.items()) {
    texts.emplace_back(item.string());
  }
  return texts;
}

OutputColumn parse_output_column(const JsonView& json) {
  const auto* type = std::ranges::find(kCellTypeNames, json["type"].string());
  if (type == kCellTypeNames.end()) {
    json["type"].refuse("expected one of {}", kCellTypeNames);
  }
  return {.name = std::string(json["name"].string()),
          .type = static_cast<CellType>(type - kCellTypeNames.begin()),
          .is_slot = json["is_slot"].boolean(),
          .may_be_empty = json["may_be_empty"].boolean(),
          .values = texts_of_array(json["values"])};
}

std::string null_slots_json(const NullSlots& nulls) {
  const auto list = [](const std::set<std::string>& names) { return json_array_of({names.begin(), names.end()}); };
  std::vector<std::string> members;
  members.reserve(nulls.by_label.size());
  for (const auto& [value, slots] : nulls.by_label) {
    members.push_back(json_string(value) + ": " + list(slots));
  }
  return fmt::format(R"({{"label": {}, "by_label": {{{}}}, "otherwise": {}}})", json_string(nulls.label),
                     fmt::join(members, ", "), list(nulls.otherwise));
}

NullSlots parse_null_slots(const JsonView& json) {
  const auto set_of = [](const JsonView& array) {
    const std::vector<std::string> names = texts_of_array(array);
    return std::set<std::string>(names.begin(), names.end());
  };
  NullSlots nulls{.label = std::string(json["label"].string()), .otherwise = set_of(json["otherwise"])};
  for (const auto& [value, slots] : json["by_label"].fields()) {
    nulls.by_label.emplace(value, set_of(slots));
  }
  return nulls;
}

std::string column_rules_json(const TableSpec& table) {
  std::vector<std::string> members;
  members.reserve(table.rules.size());
  for (const auto& [name, rule] : table.rules) {
    members.push_back(fmt::format(
        R"(  {}: {{"kind": "{}", "labels": {}, "separator": {}, "median": {}, "decimal_comma": {}, "declared": {}{}}})",
        json_string(name), name_of(rule.kind), json_array_of(rule.labels), json_string(rule.separator), rule.median,
        rule.has_decimal_comma, rule.is_declared, rule.has_numbers ? R"(, "numbers": true)" : ""));
  }
  return fmt::format("{{\n{}\n}}", fmt::join(members, ",\n"));
}

ColumnRule parse_column_rule(const JsonView& json) {
  return {.kind = column_kind_named(json["kind"].string()),
          .labels = texts_of_array(json["labels"]),
          .separator = std::string(json["separator"].string()),
          .median = json["median"].number(),
          .has_decimal_comma = json.boolean("decimal_comma", false),
          .is_declared = json.boolean("declared", false),
          .has_numbers = json.boolean("numbers", false)};
}

std::string describe_choices(const std::vector<std::string>& values) {
  constexpr std::size_t kListedValues = 5;
  return values.size() > kListedValues ? fmt::format("{} values", values.size()) : fmt::to_string(fmt::join(values, " | "));
}

std::string describe_output_column(const OutputColumn& column, const TableSpec& table) {
  const ColumnRule& rule = table.rule(column.name);
  std::string kind(cell_type_name(column.type));
  if (column.type != CellType::kBoolean && !column.values.empty()) {
    kind = "one of " + describe_choices(column.values);
  } else if (std::ranges::count(table.copied, column.name) > 0) {
    kind += " from the input";
  } else if (rule.kind == ColumnKind::kSet) {
    kind = "set of " + (rule.labels.empty() ? "labels" : describe_choices(rule.labels));
  } else if (rule.kind == ColumnKind::kAmount || rule.kind == ColumnKind::kProse) {
    kind = name_of(rule.kind);
  } else if (column.type == CellType::kText && !table.rules.empty()) {
    kind = "exact text";
  }
  return kind + (column.may_be_empty ? ", or empty" : "");
}

bool is_json_container(std::string_view text) {
  if (!text.starts_with('[') && !text.starts_with('{')) {
    return false;
  }
  try {
    std::string padded(text);
    JsonParser().parse("cell", padded);
    return true;
  } catch (const Error&) {
    return false;
  }
}

}  // namespace

std::vector<std::string> TableSpec::output_names() const {
  std::vector<std::string> names;
  std::ranges::transform(outputs, std::back_inserter(names), &OutputColumn::name);
  return names;
}

const OutputColumn* TableSpec::find_output(std::string_view name) const {
  const auto found = std::ranges::find(outputs, name, &OutputColumn::name);
  return found == outputs.end() ? nullptr : &*found;
}

const ColumnRule& TableSpec::rule(const std::string& output) const {
  static const ColumnRule exact;
  return rules.contains(output) ? rules.at(output) : exact;
}

std::vector<std::string> TableSpec::outputs_of_kind(ColumnKind kind) const {
  std::vector<std::string> names = output_names();
  std::erase_if(names, [&](const std::string& name) { return rule(name).kind != kind; });
  return names;
}

bool TableSpec::writes_null(const std::string& slot, std::span<const std::string> cells) const {
  if (!nulls) {
    return false;
  }
  const OutputColumn* label = find_output(nulls->label);
  const auto own = label == nullptr ? nulls->by_label.end() : nulls->by_label.find(cells[label - outputs.data()]);
  return own == nulls->by_label.end() ? nulls->otherwise.contains(slot) : own->second.contains(slot);
}

void TableSpec::mark_declared(const std::vector<std::string>& output_kinds) {
  const auto letters = [](std::string name) {
    std::erase_if(name, [](char c) { return std::string_view(" -_:").find(c) != std::string_view::npos; });
    return lower_case(std::move(name));
  };
  for (const auto& [given, kind] : parse_output_kinds(output_kinds)) {
    for (auto& [name, own] : rules) {
      own.is_declared = own.is_declared || (own.kind == kind && letters(name) == letters(given));
    }
  }
}

void write_table_schema(const std::filesystem::path& run, const TableSpec& schema) {
  std::filesystem::create_directories(run);
  write_file_atomically(run / kTableSchemaName, table_spec_json(schema));
}

std::string table_spec_json(const TableSpec& schema) {
  std::vector<std::string> outputs;
  outputs.reserve(schema.outputs.size());
  for (const OutputColumn& column : schema.outputs) {
    outputs.push_back(fmt::format(R"(  {{"name": {}, "type": "{}", "is_slot": {}, "may_be_empty": {}, "values": {}}})",
                                  json_string(column.name), cell_type_name(column.type), column.is_slot, column.may_be_empty,
                                  json_array_of(column.values)));
  }
  std::string additions;
  if (schema.writes_lines) {
    additions += ",\n\"response_form\": \"lines\"";
  }
  if (schema.rows_in_template) {
    additions += fmt::format(",\n\"rows_in_template\": {}", *schema.rows_in_template);
  }
  if (schema.nulls) {
    additions += ",\n\"nulls\": " + null_slots_json(*schema.nulls);
  }
  if (!schema.copied.empty()) {
    additions += ",\n\"copied\": " + json_array_of(schema.copied);
  }
  if (const RowKey& key = schema.key; !key.columns.empty()) {
    additions += ",\n" + fmt::format(R"("key": {{"columns": {}, "is_text": {}, "covers_history": {}}})",
                                     json_array_of(key.columns), key.is_text, key.covers_history);
  }
  if (!schema.rules.empty()) {
    additions += ",\n\"kinds\": " + column_rules_json(schema);
  }
  return fmt::format("{{\"inputs\": {}, \"skips_empty_rows\": {}, \"outputs\": [\n{}\n]{}}}\n", json_array_of(schema.inputs),
                     schema.skips_empty_rows, fmt::join(outputs, ",\n"), additions);
}

TableSpec parse_table_spec(std::string json) {
  const std::string name = kTableSchemaName;
  JsonParser parser;
  const JsonView top = parser.parse(name, json);
  TableSpec schema{.inputs = texts_of_array(top["inputs"]), .skips_empty_rows = top["skips_empty_rows"].boolean()};
  std::ranges::transform(top["outputs"].items(), std::back_inserter(schema.outputs), parse_output_column);
  if (schema.inputs.empty() || schema.outputs.empty()) {
    top.refuse("expected at least one input and one output");
  }
  schema.writes_lines = top.has("response_form");
  if (schema.writes_lines && (top["response_form"].string() != "lines" || schema.outputs.size() == 1)) {
    top["response_form"].refuse(R"(expected "lines", and several outputs)");
  }
  if (top.has("rows_in_template")) {
    schema.rows_in_template = top["rows_in_template"].integer(0, INT64_MAX);
  }
  if (top.has("nulls")) {
    schema.nulls = parse_null_slots(top["nulls"]);
  }
  if (top.has("key")) {
    const JsonView key = top["key"];
    schema.key = {.columns = texts_of_array(key["columns"]),
                  .is_text = key["is_text"].boolean(),
                  .covers_history = key["covers_history"].boolean()};
  }
  if (top.has("kinds")) {
    for (const auto& [column, rule] : top["kinds"].fields()) {
      schema.rules.emplace(column, parse_column_rule(rule));
    }
  }
  if (top.has("copied")) {
    schema.copied = texts_of_array(top["copied"]);
  }
  return schema;
}

std::string describe_table_spec(const TableSpec& schema) {
  std::vector<std::string> kinds;
  std::vector<std::string> groups;  // the columns of each kind
  for (const OutputColumn& column : schema.outputs) {
    const std::string kind = describe_output_column(column, schema);
    if (const auto found = std::ranges::find(kinds, kind); found != kinds.end()) {
      groups[found - kinds.begin()] += ", " + column.name;
    } else {
      kinds.push_back(kind);
      groups.push_back(column.name);
    }
  }
  for (std::size_t i = 0; i < groups.size(); ++i) {
    groups[i] += fmt::format(" ({})", kinds[i]);
  }
  return fmt::format("{} -> {}", fmt::join(schema.inputs, ", "), fmt::join(groups, "; "));
}

CellType type_of_text(std::string_view text) {
  constexpr double kLargestExactNumber = 1e15;  // in a spreadsheet
  constexpr auto kBooleans = std::to_array<std::string_view>({"true", "false", "True", "False", "TRUE", "FALSE"});
  if (const auto number = parse_number<double>(text); number && std::abs(*number) < kLargestExactNumber) {
    const std::string shortest = fmt::format("{}", *number);
    if (text == shortest) {
      return *number == std::trunc(*number) ? CellType::kInteger : CellType::kNumber;
    }
    return text == shortest + ".0" ? CellType::kNumber : CellType::kText;
  }
  if (std::ranges::count(kBooleans, text) > 0) {
    return CellType::kBoolean;
  }
  return is_json_container(text) ? CellType::kJson : CellType::kText;
}

std::string cell_json(CellType type, const std::string& text) {
  const auto widened = [](CellType own) { return own == CellType::kInteger ? CellType::kNumber : own; };
  if (type == CellType::kText || widened(type) != widened(type_of_text(text))) {
    return json_string(text);
  }
  return type == CellType::kBoolean ? lower_case(text) : text;
}

}  // namespace rhea
