#include "rhea/inference/grammar/json_schema.h"

#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/inference/grammar/schema_dialects.h"
#include "rhea/inference/grammar/string_patterns.h"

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
constexpr std::size_t kMaxRewrittenBytes = 2 * kMaxSchemaBytes;

// clang-format off
constexpr auto kAnnotations = std::to_array<std::string_view>({
    "title", "description", "default", "examples", "deprecated", "readOnly", "writeOnly", "discriminator", "$schema", "$comment",
    "example", "id", "contentEncoding", "markdownDescription", "enumNames"});
// XGrammar reads one of these and ignores its siblings.
constexpr auto kExclusiveKeywords = std::to_array<std::string_view>({"$ref", "const", "enum", "anyOf", "oneOf", "allOf"});
constexpr auto kTypedKeywords = std::to_array<std::string_view>({
    "properties", "required", "additionalProperties", "items", "prefixItems", "minItems", "maxItems", "minLength", "maxLength",
    "pattern", "format", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "propertyNames"});
constexpr auto kFormatsOfAnyValue = std::to_array<std::string_view>({"path", "password", "binary", "float", "double"});
// clang-format on

bool is_among(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

bool is_definitions(std::string_view keyword) {
  return keyword == "$defs" || keyword == "definitions";
}

bool constrains_nothing(const std::string& keyword, const SchemaJson& value) {
  if (keyword == "format") {
    return is_among(kFormatsOfAnyValue, value.get<std::string>());
  }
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
      fail_usage("{}: the value {} of {:?} is beyond 64-bit integers", place, dump_json(value), keyword);
    }
    if (schema.contains("type") && !has_allowed_type(value, schema)) {
      fail_usage("{}: the value {} of {:?} is not of the type {}", place, dump_json(value), keyword, dump_json(schema["type"]));
    }
  }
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

// zod writes several checks of one string as "allOf".
bool is_list_of_patterns(const SchemaJson& list) {
  return !list.empty() && std::all_of(list.begin(), list.end(), [](const SchemaJson& part) {
    return part.contains("pattern") && part.size() == (allows_type(part, "string") ? 2 : 1);
  });
}

// Removes "pattern", and an "allOf" of patterns.
std::vector<std::string> take_patterns(SchemaJson& schema, const std::string& place) {
  std::vector<std::string> patterns;
  if (schema.contains("pattern")) {
    patterns.push_back(full_match_pattern(schema["pattern"].get<std::string>(), place));
    schema.erase("pattern");
  }
  if (schema.value("type", SchemaJson()) == "string" && is_list_of_patterns(schema.value("allOf", SchemaJson()))) {
    for (const SchemaJson& part : schema["allOf"]) {
      patterns.push_back(full_match_pattern(part["pattern"].get<std::string>(), place));
    }
    schema.erase("allOf");
  }
  return patterns;
}

// Leaves one "pattern" with a line for each expression that the whole string must match (../module/pattern_rules.cpp).
void merge_string_keywords(SchemaJson& schema, const std::string& place) {
  std::vector<std::string> patterns = take_patterns(schema, place);
  if (const auto bounded = patterns.size() == 1 ? split_large_bound(patterns.front()) : std::nullopt) {
    patterns.front() = bounded->pattern;
    schema["minLength"] = std::max(bounded->min_length, schema.value("minLength", bounded->min_length));
    schema["maxLength"] = std::min(bounded->max_length, schema.value("maxLength", bounded->max_length));
  }
  const std::string format = schema.value("format", "");
  if (format == "uri" && schema.value("maxLength", 0) == kHttpUrlLength && schema.value("minLength", 0) == 1) {
    patterns.push_back(http_url_pattern());
    schema.erase("minLength");
    schema.erase("maxLength");
  } else if (const auto pattern = format_pattern(format)) {
    patterns.push_back(*pattern);
  } else if (!format.empty() && patterns.empty()) {  // zod spells out its own formats as patterns
    fail_usage(R"({}: the "format" {:?} is not supported. Describe it with a "pattern")", place, format);
  }
  schema.erase("format");
  if (!patterns.empty()) {
    schema["pattern"] = fmt::to_string(fmt::join(patterns, "\n"));
  }
}

std::int64_t count_patterns(const SchemaJson& value) {
  if (!value.is_structured()) {
    return 0;
  }
  std::int64_t count = value.contains("pattern") && value["pattern"].is_string() ? 1 : 0;
  count += value.contains("patternProperties") ? 1 : 0;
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
  const bool is_record = !schema.contains("properties") && schema.value("additionalProperties", SchemaJson()) != false;
  if (schema.contains("propertyNames") && !is_record) {
    fail_usage(R"({}: "propertyNames" is not supported in an object with fixed "properties")", place);
  }
  check_number_range(schema, place);
  for (const SchemaJson& name : schema.value("required", SchemaJson::array())) {
    if (!schema.contains("properties") || !schema["properties"].contains(name.get<std::string>())) {
      fail_usage(R"({}: "required" names {}, which is not among its "properties")", place, dump_json(name));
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

struct SchemaWalk {
  const SchemaJson* root = nullptr;
  std::vector<std::string> unsupported = {};  // a message for each keyword
  std::size_t bytes = 0;                      // of the result, which grows where records list their keys
};

SchemaJson enforceable(const SchemaJson& schema, const std::string& place, SchemaWalk& walk);

SchemaJson enforceable_keyword(const std::string& keyword, const SchemaJson& value, const std::string& place, SchemaWalk& walk) {
  if (keyword == "items" || keyword == "additionalProperties" || keyword == "propertyNames") {
    return enforceable(value, place, walk);
  }
  const bool has_named = keyword == "properties" || is_definitions(keyword);
  const bool has_list = keyword == "prefixItems" || keyword.ends_with("Of");
  if (keyword == "multipleOf" || (!has_named && !has_list)) {
    walk.bytes += dump_json(value).size();
    return value;
  }
  if (has_named ? !value.is_object() : !value.is_array()) {
    fail_usage("{}: expected {} of schemas", place, has_named ? "an object" : "an array");
  }
  SchemaJson result = value;
  for (const auto& member : result.items()) {
    walk.bytes += member.key().size() + 1;
    member.value() = enforceable(member.value(), place + "/" + member.key(), walk);
  }
  return result;
}

SchemaJson enforceable_keywords(const SchemaJson& schema, const std::string& place, SchemaWalk& walk) {
  constexpr std::size_t kMaxNamedKeywords = 10;
  SchemaJson constraints = SchemaJson::object();
  for (const auto& [keyword, value] : schema.items()) {
    if (!constrains_nothing(keyword, value) && (keyword != "$id" || place != "#")) {
      constraints[keyword] = value;
    }
  }
  rewrite_dialects(constraints, *walk.root);
  merge_string_keywords(constraints, place);
  SchemaJson result = SchemaJson::object();
  for (const auto& [keyword, value] : constraints.items()) {
    if (keyword == "type" || is_definitions(keyword) || is_among(kExclusiveKeywords, keyword) ||
        is_among(kTypedKeywords, keyword)) {
      result[keyword] = enforceable_keyword(keyword, value, fmt::format("{}/{}", place, keyword), walk);
    } else if (walk.unsupported.size() < kMaxNamedKeywords) {
      walk.unsupported.push_back(fmt::format("{}: the keyword {:?} is not supported", place, keyword));
    }
  }
  return result;
}

SchemaJson enforceable(const SchemaJson& schema, const std::string& place, SchemaWalk& walk) {
  if (walk.bytes > kMaxRewrittenBytes) {
    fail_usage(R"(with its "format" and "propertyNames" written out, the schema is beyond the limit of {} bytes)",
               kMaxRewrittenBytes);
  }
  if (schema.is_boolean()) {
    return schema;
  }
  if (!schema.is_object()) {
    fail_usage("{}: expected a schema, which is an object or a boolean", place);
  }
  SchemaJson result = enforceable_keywords(schema, place, walk);
  if (!walk.unsupported.empty()) {
    return result;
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

SchemaJson enforceable_root(const SchemaJson& root) {
  if (count_patterns(root) > kMaxSchemaPatterns) {
    fail_usage("the schema has {} patterns; the limit is {}", count_patterns(root), kMaxSchemaPatterns);
  }
  SchemaWalk walk{.root = &root};
  SchemaJson schema = enforceable(root, "#", walk);
  if (!walk.unsupported.empty()) {
    fail_usage("{}", fmt::to_string(fmt::join(walk.unsupported, "; ")));
  }
  rewrite_tagged_unions(schema);
  return schema;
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
  const auto limit_depth = [](int depth) {
    if (depth > kMaxSchemaDepth) {
      fail_usage("the schema is nested more than {} levels deep", kMaxSchemaDepth);
    }
  };
  try {
    return use(parse_ordered_json(text, limit_depth));
  } catch (const SchemaJson::exception& error) {
    const std::string_view message = error.what();
    fail_usage("the schema is invalid: {}", message.substr(message.find("] ") + 2));
  }
}

}  // namespace

nlohmann::ordered_json enforceable_schema(std::string_view text) {
  return with_parsed_schema(text, enforceable_root);
}

std::string loosened_schema(std::string_view text) {
  return dump_json(with_parsed_schema(text, loosened));
}

}  // namespace rhea
