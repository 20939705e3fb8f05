#include "rhea/serve/table/client_class.h"

#include "rhea/data/readers/field_names.h"

#include <algorithm>
#include <array>

namespace rhea::serve {
namespace {

void read_choices(const JsonView& schema, ClientClass::Property& property) {
  std::vector<JsonView> choices = schema.has("enum") ? schema["enum"].items() : std::vector<JsonView>();
  if (schema.has("const")) {
    choices.push_back(schema["const"]);
  }
  for (const JsonView& choice : choices) {
    property.choices.insert(choice.is_string() ? std::string(choice.string()) : choice.to_json());
  }
}

// pydantic writes an optional value as anyOf, and an Enum as a reference.
void read_property(const JsonView& own, const JsonView& root, ClientClass::Property& property) {
  constexpr auto kLimits = std::to_array<std::string_view>({"pattern", "minLength", "maxLength", "minimum", "maximum",
                                                            "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minItems",
                                                            "maxItems", "allOf", "oneOf", "anyOf", "$ref"});
  for (JsonView schema : own.has("anyOf") ? own["anyOf"].items() : std::vector{own}) {
    if (const std::string_view target = schema.string("$ref", ""); target.starts_with("#/$defs/")) {
      schema = root["$defs"][target.substr(target.rfind('/') + 1)];
    }
    if (const auto type = schema.find("type")) {
      for (const JsonView& name : type->is_array() ? type->items() : std::vector{*type}) {
        property.types.emplace(name.string());
      }
    }
    read_choices(schema.has("items") ? schema["items"] : schema, property);
    property.has_other_limits =
        property.has_other_limits || std::ranges::any_of(kLimits, [&schema](std::string_view name) { return schema.has(name); });
  }
}

bool holds_amounts(const ColumnRule& rule) {
  return rule.kind == ColumnKind::kAmount || rule.has_numbers;
}

bool allows_type(const std::set<std::string>& types, CellType type, const ColumnRule& rule) {
  const bool is_number = type == CellType::kInteger || type == CellType::kNumber || holds_amounts(rule);
  const std::map<std::string, bool> fits = {{"string", true},
                                            {"number", is_number},
                                            {"integer", type == CellType::kInteger},
                                            {"boolean", type == CellType::kBoolean},
                                            {"array", type == CellType::kJson || rule.kind == ColumnKind::kSet},
                                            {"object", type == CellType::kJson}};
  return types.empty() ||
         std::ranges::any_of(fits, [&types](const auto& entry) { return entry.second && types.contains(entry.first); });
}

bool allows_column(const ClientClass::Property& property, const OutputColumn& column, const ColumnRule& rule) {
  const std::vector<std::string>& labels = rule.kind == ColumnKind::kSet ? rule.labels : column.values;
  const auto is_choice = [&property](const std::string& label) { return property.choices.contains(label); };
  return allows_type(property.types, column.type, rule) && !property.has_other_limits &&
         (property.choices.empty() || (!labels.empty() && std::ranges::all_of(labels, is_choice)));
}

Json cell_of_class(const std::set<std::string>& types, const OutputColumn& column, const ColumnRule& rule,
                   const std::string& cell) {
  if (cell.empty() && (types.contains("null") || !(types.contains("string") || types.contains("array")))) {
    return nullptr;
  }
  if (types.contains("array") && (cell.empty() || rule.kind == ColumnKind::kSet)) {
    return rule.is_declared ? Json(labels_of_cell(cell, rule.separator)) : Json(items_of_cell(cell, rule.separator));
  }
  if (types.contains("string")) {
    return cell;
  }
  const std::optional<Amount> amount = types.contains("number") ? parse_amount(cell, rule.has_decimal_comma) : std::nullopt;
  if (amount && (amount->unit.empty() || holds_amounts(rule))) {
    return amount->value;
  }
  return parse_ordered_json(cell_json(types.empty() ? column.type : type_of_text(cell), cell));
}

}  // namespace

std::optional<ClientClass> ClientClass::of_schema(const JsonView& schema, const TableSpec& table) {
  const std::vector<std::string> outputs = table.output_names();
  ClientClass result;
  try {
    for (const auto& [name, own] : schema["properties"].fields()) {
      Property& property = result.properties_.emplace_back(Property{.name = std::string(name)});
      const auto output = std::ranges::find(outputs, canonical_field_name(name), canonical_field_name);
      if (output == outputs.end() && name == "confidence") {
        continue;
      }
      read_property(own, schema, property);
      if (output == outputs.end() || !allows_column(property, *table.find_output(*output), table.rule(*output))) {
        return std::nullopt;
      }
      property.output = output - outputs.begin();
    }
  } catch (const Error&) {
    return std::nullopt;  // it is enforced or rejected like any schema
  }
  return result.properties_.empty() ? std::nullopt : std::optional(result);
}

ClientClass ClientClass::of_table(const TableSpec& table) {
  ClientClass result;
  for (const OutputColumn& column : table.outputs) {
    result.properties_.push_back({.name = column.name, .output = result.properties_.size()});
  }
  return result;
}

Json ClientClass::fill(const TableSpec& table, const std::vector<std::string>& cells, double confidence) const {
  Json object = Json::object();
  for (const Property& property : properties_) {
    if (const std::optional<std::size_t> output = property.output) {
      const OutputColumn& column = table.outputs[*output];
      object[property.name] = cell_of_class(property.types, column, table.rule(column.name), cells[*output]);
    } else {
      object[property.name] = confidence;
    }
  }
  return object;
}

}  // namespace rhea::serve
