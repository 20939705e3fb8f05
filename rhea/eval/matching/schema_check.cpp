#include "rhea/eval/matching/schema_check.h"

#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/inference/grammar/json_schema.h"
#include "rhea/inference/grammar/string_patterns.h"
#include "rhea/tokenizers/text/regex.h"
#include "rhea/tokenizers/text/unicode.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

using CheckedJson = nlohmann::json;

bool has_json_type(const CheckedJson& value, const CheckedJson& type) {
  if (type == "integer") {
    return value.is_number() && std::trunc(value.get<double>()) == value.get<double>();
  }
  return type == value.type_name();
}

bool has_pattern(const std::string& text, const std::string& pattern) {
  static const Regex javascript_escape(R"(\\u([0-9a-fA-F]{4}))");
  return Regex(javascript_escape.replace_all(pattern, R"(\x{$1})")).find(text, 0).has_value();
}

// The keyword is "min" or "max" followed by `unit`; any other holds.
bool size_holds(const std::string& keyword, const CheckedJson& rule, const std::string& unit, std::size_t size) {
  if (keyword == "min" + unit) {
    return size >= rule.get<std::size_t>();
  }
  return keyword != "max" + unit || size <= rule.get<std::size_t>();
}

bool number_holds(const std::string& keyword, double rule, double number) {
  constexpr double kRounding = 1e-6;  // 0.3 is no exact multiple of 0.1
  if (keyword == "multipleOf") {
    return std::abs(std::remainder(number, rule)) <= kRounding * rule;
  }
  return (keyword != "minimum" || number >= rule) && (keyword != "exclusiveMinimum" || number > rule) &&
         (keyword != "maximum" || number <= rule) && (keyword != "exclusiveMaximum" || number < rule);
}

bool string_holds(const std::string& keyword, const CheckedJson& rule, const std::string& text) {
  if (keyword == "pattern") {
    return has_pattern(text, rule.get<std::string>());
  }
  if (keyword == "format" && (rule == "date" || rule == "date-time" || rule == "uuid")) {
    return has_pattern(text, fmt::format("^(?i:{})$", format_pattern(rule.get<std::string>()).value_or(".*")));
  }
  return size_holds(keyword, rule, "Length", count_characters(text));
}

// Judges the keywords that have no subschema.
bool plain_keyword_holds(const std::string& keyword, const CheckedJson& rule, const CheckedJson& value) {
  if (keyword == "type") {  // a text is its own list
    return std::any_of(rule.begin(), rule.end(), [&](const CheckedJson& type) { return has_json_type(value, type); });
  }
  if (keyword == "enum") {
    return std::find(rule.begin(), rule.end(), value) != rule.end();
  }
  if (keyword == "const") {
    return rule == value;
  }
  if (value.is_number() && rule.is_number()) {
    return number_holds(keyword, rule.get<double>(), value.get<double>());
  }
  if (value.is_string()) {
    return string_holds(keyword, rule, value.get<std::string>());
  }
  if (value.is_array() && keyword == "uniqueItems" && rule == true) {
    return std::all_of(value.begin(), value.end(),
                       [&](const CheckedJson& item) { return std::count(value.begin(), value.end(), item) == 1; });
  }
  if (value.is_object() && keyword == "required") {
    return std::all_of(rule.begin(), rule.end(),
                       [&](const CheckedJson& name) { return value.contains(name.get<std::string>()); });
  }
  return !value.is_structured() || size_holds(keyword, rule, value.is_array() ? "Items" : "Properties", value.size());
}

std::vector<CheckedJson> schemas_of_member(const CheckedJson& schema, const std::string& name) {
  std::vector<CheckedJson> found;
  if (schema.contains("properties") && schema["properties"].contains(name)) {
    found.push_back(schema["properties"][name]);
  }
  const CheckedJson patterns = schema.value("patternProperties", CheckedJson::object());
  for (const auto& entry : patterns.items()) {
    if (has_pattern(name, entry.key())) {
      found.push_back(entry.value());
    }
  }
  if (found.empty()) {
    found.push_back(schema.value("additionalProperties", CheckedJson(true)));
  }
  return found;
}

// Older drafts write a tuple as a list under "items".
CheckedJson schema_of_item(const CheckedJson& schema, std::size_t index) {
  const bool is_older = schema.contains("items") && schema["items"].is_array();
  const CheckedJson tuple = schema.value(is_older ? "items" : "prefixItems", CheckedJson::array());
  return index < tuple.size() ? tuple.at(index) : schema.value(is_older ? "additionalItems" : "items", CheckedJson(true));
}

struct SchemaCheck {
  const CheckedJson* root = nullptr;
  int depth = 0;
  std::string violation = {};

  void check(const CheckedJson& schema, const CheckedJson& value, const std::string& place) {
    if (!violation.empty() || schema == true || (value.is_null() && schema.is_object() && schema.value("nullable", false))) {
      return;
    }
    if (!schema.is_object()) {
      violation = place + " is not allowed";
      return;
    }
    if (++depth > 4 * kMaxSchemaDepth) {
      fail("the schema refers to itself without end");
    }
    if (schema.contains("$ref")) {
      const auto reference = schema["$ref"].get<std::string>();
      check(root->at(CheckedJson::json_pointer(reference.substr(reference.find('#') + 1))), value, place);
    }
    for (const auto& entry : schema.items()) {
      if (violation.empty() && !keyword_holds(entry.key(), entry.value(), value)) {
        violation = fmt::format("{} violates {:?}", place, entry.key());
      }
    }
    check_children(schema, value, place);
    --depth;
  }

  void check_children(const CheckedJson& schema, const CheckedJson& value, const std::string& place) {
    for (std::size_t i = 0; value.is_array() && i < value.size(); ++i) {
      check(schema_of_item(schema, i), value[i], fmt::format("{}[{}]", place, i));
    }
    if (!value.is_object()) {
      return;
    }
    for (const auto& member : value.items()) {
      const std::string inner = fmt::format("{}.{}", place, member.key());
      check(schema.value("propertyNames", CheckedJson(true)), member.key(), inner);
      for (const CheckedJson& own : schemas_of_member(schema, member.key())) {
        check(own, member.value(), inner);
      }
    }
  }

  [[nodiscard]] bool keyword_holds(const std::string& keyword, const CheckedJson& rule, const CheckedJson& value) const {
    const auto fits = [&](const CheckedJson& schema) {
      SchemaCheck trial{.root = root, .depth = depth};
      trial.check(schema, value, "");
      return trial.violation.empty();
    };
    if (keyword == "anyOf") {
      return std::any_of(rule.begin(), rule.end(), fits);
    }
    if (keyword == "allOf") {
      return std::all_of(rule.begin(), rule.end(), fits);
    }
    if (keyword == "oneOf") {
      return std::count_if(rule.begin(), rule.end(), fits) == 1;
    }
    return keyword == "not" ? !fits(rule) : plain_keyword_holds(keyword, rule, value);
  }
};

// The result is unordered, so that equal objects compare equal.
CheckedJson parse_checked_response(std::string_view response) {
  if (!is_valid_json(response)) {
    fail("it is not JSON");
  }
  parse_ordered_json(response, [](int depth) {
    if (depth > kMaxSchemaDepth) {
      fail("it is nested more than {} levels deep", kMaxSchemaDepth);
    }
  });
  return parse_json(response);
}

}  // namespace

std::string schema_violation(std::string_view schema, std::string_view response) {
  try {
    const CheckedJson root = parse_json(schema);
    SchemaCheck whole{.root = &root};
    whole.check(root, root.contains("x-unquoted") ? CheckedJson(response) : parse_checked_response(response), "$");
    return whole.violation;
  } catch (const CheckedJson::exception& error) {
    return fmt::format("the schema is invalid ({})", error.what());
  } catch (const Error& error) {
    return error.what();
  }
}

}  // namespace rhea
