#include "rhea/inference/grammar/json_schema.h"

#include "rhea/core/error.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <span>

namespace rhea {
namespace {

using SchemaJson = nlohmann::ordered_json;

constexpr double kLargestInteger = 0x1p63;

// clang-format off
constexpr auto kAnnotations = std::to_array<std::string_view>({
    "title", "description", "default", "examples", "deprecated", "readOnly", "writeOnly", "discriminator", "$schema", "$comment"});
// XGrammar reads one of these and ignores its siblings.
constexpr auto kExclusiveKeywords = std::to_array<std::string_view>({"$ref", "const", "enum", "anyOf", "oneOf", "allOf"});
constexpr auto kTypedKeywords = std::to_array<std::string_view>({
    "properties", "required", "additionalProperties", "items", "prefixItems", "minItems", "maxItems", "minLength", "maxLength",
    "pattern", "format", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"});
constexpr auto kStringFormats = std::to_array<std::string_view>({
    "date", "time", "date-time", "duration", "email", "hostname", "ipv4", "ipv6", "uuid", "uri"});
// clang-format on

bool is_among(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

bool is_definitions(std::string_view keyword) {
  return keyword == "$defs" || keyword == "definitions";
}

bool constrains_nothing(const std::string& keyword, const SchemaJson& value) {
  return is_among(kAnnotations, keyword) || keyword.starts_with("x-") || (keyword == "uniqueItems" && value == false);
}

bool allows_type(const SchemaJson& schema, std::string_view type) {
  const SchemaJson types = schema.value("type", SchemaJson());
  return std::find(types.begin(), types.end(), type) != types.end();  // a text is its own list
}

bool has_allowed_type(const SchemaJson& value, const SchemaJson& schema) {
  return allows_type(schema, value.type_name()) || (value.is_number_integer() && allows_type(schema, "integer"));
}

void check_exclusive_keyword(const SchemaJson& schema, const std::string& keyword, const std::string& place) {
  const bool lists_values = keyword == "enum" || keyword == "const";
  for (const auto& [sibling, value] : schema.items()) {
    if (sibling != keyword && !is_definitions(sibling) && (sibling != "type" || !lists_values)) {
      fail_usage("{}: {:?} is not supported beside {:?}", place, sibling, keyword);
    }
  }
  if (!lists_values) {
    return;
  }
  for (const SchemaJson& value : keyword == "enum" ? schema[keyword] : SchemaJson::array({schema[keyword]})) {
    if (value.is_number() && std::abs(value.get<double>()) >= kLargestInteger) {
      fail_usage("{}: the value {} of {:?} is beyond 64-bit integers", place, value.dump(), keyword);
    }
    if (schema.contains("type") && !has_allowed_type(value, schema)) {
      fail_usage("{}: the value {} of {:?} is not of the type {}", place, value.dump(), keyword, schema["type"].dump());
    }
  }
}

// XGrammar matches a pattern against a JSON string only if it is written in printable ASCII.
std::string ascii_pattern(std::string_view pattern) {
  std::string ascii;
  for_each_character(pattern, [&ascii](const Character& character) {
    const std::int32_t code = character.code;
    if (code >= ' ' && code <= '~') {
      ascii += character.bytes;
    } else {
      ascii += code > 0xFFFF ? fmt::format("\\u{{{:x}}}", code) : fmt::format("\\u{:04x}", code);
    }
  });
  return ascii;
}

// XGrammar writes a bounded number with six decimals, and would write nothing for a range without such a number.
void check_number_range(const SchemaJson& schema, const std::string& place) {
  constexpr double kSteps = 1e6;
  const double least = std::max(std::ceil(schema.value("minimum", -HUGE_VAL) * kSteps),
                                std::floor(schema.value("exclusiveMinimum", -HUGE_VAL) * kSteps) + 1);
  const double most = std::min(std::floor(schema.value("maximum", HUGE_VAL) * kSteps),
                               std::ceil(schema.value("exclusiveMaximum", HUGE_VAL) * kSteps) - 1);
  if (least > most) {
    fail_usage("{}: no number of at most six decimals lies between the minimum and the maximum", place);
  }
}

void check_string_keywords(const SchemaJson& schema, const std::string& place) {
  if (schema.contains("format") && !is_among(kStringFormats, schema["format"].get<std::string>())) {
    fail_usage(R"({}: the "format" {} is not supported, only {})", place, schema["format"].dump(),
               fmt::join(kStringFormats, ", "));
  }
  const bool has_length = schema.contains("minLength") || schema.contains("maxLength");
  if (schema.count("format") + schema.count("pattern") + (has_length ? 1 : 0) > 1) {
    fail_usage(R"({}: a string may have only one of "format", "pattern", and "minLength" or "maxLength")", place);
  }
}

std::int64_t count_patterns(const SchemaJson& value) {
  if (!value.is_structured()) {
    return 0;
  }
  std::int64_t count = value.contains("pattern") && value["pattern"].is_string() ? 1 : 0;
  for (const SchemaJson& member : value) {
    count += count_patterns(member);
  }
  return count;
}

void check_typed_keywords(const SchemaJson& schema, const std::string& place) {
  for (const auto& [keyword, value] : schema.items()) {
    if (is_among(kTypedKeywords, keyword) && !schema.contains("type")) {
      fail_usage(R"({}: {:?} needs a "type" beside it)", place, keyword);
    }
  }
  check_string_keywords(schema, place);
  check_number_range(schema, place);
  for (const SchemaJson& name : schema.value("required", SchemaJson::array())) {
    if (!schema.contains("properties") || !schema["properties"].contains(name.get<std::string>())) {
      fail_usage(R"({}: "required" names {}, which is not among its "properties")", place, name.dump());
    }
  }
}

// An object with properties gets no others, and one without may have any. XGrammar's default would leave both empty.
void add_open_defaults(SchemaJson& schema) {
  if (allows_type(schema, "object") && !schema.contains("properties") && !schema.contains("additionalProperties")) {
    schema["additionalProperties"] = true;
  }
  if (allows_type(schema, "array") && !schema.contains("items") && !schema.contains("prefixItems")) {
    schema["items"] = true;
  }
}

SchemaJson enforceable(const SchemaJson& schema, const std::string& place);

SchemaJson enforceable_keyword(const std::string& keyword, const SchemaJson& value, const std::string& place) {
  if (keyword == "items" || keyword == "additionalProperties") {
    return enforceable(value, place);
  }
  if (keyword == "pattern") {
    return ascii_pattern(value.get<std::string>());
  }
  const bool has_named = keyword == "properties" || is_definitions(keyword);
  const bool has_list = keyword == "prefixItems" || keyword.ends_with("Of");
  if (keyword == "multipleOf" || (!has_named && !has_list)) {
    return value;
  }
  if (has_named ? !value.is_object() : !value.is_array()) {
    fail_usage("{}: expected {} of schemas", place, has_named ? "an object" : "an array");
  }
  SchemaJson result = value;
  for (const auto& member : result.items()) {
    member.value() = enforceable(member.value(), place + "/" + member.key());
  }
  return result;
}

SchemaJson enforceable(const SchemaJson& schema, const std::string& place) {
  if (schema.is_boolean()) {
    return schema;
  }
  if (!schema.is_object()) {
    fail_usage("{}: expected a schema, which is an object or a boolean", place);
  }
  SchemaJson result = SchemaJson::object();
  for (const auto& [keyword, value] : schema.items()) {
    if (constrains_nothing(keyword, value) || (keyword == "$id" && place == "#")) {
      continue;
    }
    if (keyword != "type" && !is_definitions(keyword) && !is_among(kExclusiveKeywords, keyword) &&
        !is_among(kTypedKeywords, keyword)) {
      fail_usage("{}: the keyword {:?} is not supported", place, keyword);
    }
    result[keyword] = enforceable_keyword(keyword, value, fmt::format("{}/{}", place, keyword));
  }
  for (const std::string_view keyword : kExclusiveKeywords) {
    if (result.contains(keyword)) {
      check_exclusive_keyword(result, std::string(keyword), place);
      return result;
    }
  }
  check_typed_keywords(result, place);
  add_open_defaults(result);
  return result;
}

SchemaJson loosened(const SchemaJson& schema) {
  SchemaJson result = {{"type", "object"}};
  const SchemaJson properties = schema.value("properties", SchemaJson::object());
  const SchemaJson required = schema.value("required", SchemaJson::array());
  for (const auto& [name, value] : properties.items()) {
    result["properties"][name] = true;
    if (std::count(required.begin(), required.end(), name) > 0) {
      result["required"].push_back(name);
    }
  }
  return result;
}

// Also translates the errors of `use` about values of the wrong type.
SchemaJson with_parsed_schema(std::string_view text, const std::function<SchemaJson(const SchemaJson&)>& use) {
  if (text.size() > kMaxSchemaBytes) {
    fail_usage("the schema has {} bytes; the limit is {}", text.size(), kMaxSchemaBytes);
  }
  const auto limit_depth = [](int depth, SchemaJson::parse_event_t /*event*/, SchemaJson& /*parsed*/) {
    if (depth > kMaxSchemaDepth) {
      fail_usage("the schema is nested more than {} levels deep", kMaxSchemaDepth);
    }
    return true;
  };
  try {
    return use(SchemaJson::parse(text, limit_depth));
  } catch (const SchemaJson::exception& error) {
    const std::string_view message = error.what();
    fail_usage("the schema is invalid: {}", message.substr(message.find("] ") + 2));
  }
}

}  // namespace

nlohmann::ordered_json enforceable_schema(std::string_view text) {
  SchemaJson schema = with_parsed_schema(text, [](const SchemaJson& parsed) { return enforceable(parsed, "#"); });
  if (count_patterns(schema) > kMaxSchemaPatterns) {
    fail_usage("the schema has {} patterns; the limit is {}", count_patterns(schema), kMaxSchemaPatterns);
  }
  return schema;
}

std::string loosened_schema(std::string_view text) {
  return with_parsed_schema(text, loosened).dump();
}

}  // namespace rhea
