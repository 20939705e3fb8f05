#include "rhea/inference/grammar/schema_dialects.h"

#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/inference/grammar/json_schema.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <functional>
#include <set>

namespace rhea {
namespace {

using SchemaNode = nlohmann::ordered_json;
using SchemaPointer = SchemaNode::json_pointer;

// These bound the time that a request can take here. XGrammar checks the unions that are left.
constexpr std::size_t kMaxRewrittenUnions = 64;
constexpr int kMaxTagCandidates = 16;

// Returns null if there is none.
const SchemaNode& member_of(const SchemaNode& schema, const std::string& name) {
  static const SchemaNode none;
  return schema.contains(name) ? schema[name] : none;
}

std::optional<SchemaPointer> reference_target(const SchemaNode& schema, const SchemaNode& root) {
  const SchemaNode reference = member_of(schema, "$ref");
  if (!reference.is_string() || !reference.get<std::string>().starts_with('#')) {
    return std::nullopt;
  }
  const SchemaPointer target(reference.get<std::string>().substr(1));
  return root.contains(target) ? std::optional(target) : std::nullopt;
}

// Returns null unless the schema lists its values.
SchemaNode listed_values(const SchemaNode& schema, const SchemaNode& root) {
  const auto target = reference_target(schema, root);
  const SchemaNode& resolved = target ? root.at(*target) : schema;
  return resolved.contains("const") ? SchemaNode::array({resolved["const"]}) : member_of(resolved, "enum");
}

void rename_keyword(SchemaNode& schema, const std::string& from, const std::string& to) {
  if (schema.contains(from)) {
    SchemaNode value = std::move(schema[from]);
    schema.erase(from);
    schema[to] = std::move(value);
  }
}

void rewrite_tuple(SchemaNode& schema) {
  if (member_of(schema, "items").is_array() && !schema.contains("prefixItems")) {
    rename_keyword(schema, "items", "prefixItems");
    rename_keyword(schema, "additionalItems", "items");
  }
  schema.erase("additionalItems");  // it applies only to that form
}

// pydantic's dict with constrained keys.
void rewrite_pattern_record(SchemaNode& schema) {
  const SchemaNode patterns = member_of(schema, "patternProperties");
  const bool has_other_keys = schema.contains("properties") || schema.contains("propertyNames") ||
                              schema.value("additionalProperties", SchemaNode(false)) != false;
  if (patterns.is_object() && patterns.size() == 1 && !has_other_keys) {
    schema.erase("patternProperties");
    schema["propertyNames"] = {{"pattern", patterns.begin().key()}};
    schema["additionalProperties"] = patterns.front();
  }
}

void rewrite_record(SchemaNode& schema, const SchemaNode& root) {
  const SchemaNode names = member_of(schema, "propertyNames");
  if (names == true || names == SchemaNode({{"type", "string"}})) {
    schema.erase("propertyNames");
    return;
  }
  if (!names.is_object() || schema.contains("properties")) {
    return;
  }
  const SchemaNode keys = listed_values(names, root);
  if (keys.is_null() || names.contains("pattern") || names.contains("minLength") || names.contains("maxLength")) {
    if (!names.contains("$ref")) {
      schema["propertyNames"]["type"] = "string";
    }
    return;
  }
  const SchemaNode values = schema.value("additionalProperties", SchemaNode(true));
  if (keys.size() * dump_json(values).size() > kMaxSchemaBytes) {
    fail_usage(R"("propertyNames" lists too many keys for the limit of {} bytes)", kMaxSchemaBytes);
  }
  for (const SchemaNode& key : keys) {
    schema["properties"][key.is_string() ? key.get<std::string>() : dump_json(key)] = values;
  }
  schema.erase("propertyNames");
  schema["additionalProperties"] = false;
}

void infer_container_type(SchemaNode& schema) {
  if (schema.contains("properties")) {
    schema.emplace("type", "object");
  } else if (schema.contains("items") || schema.contains("prefixItems")) {
    schema.emplace("type", "array");
  }
}

// Inner unions come first, since rewriting a union changes the pointers into it.
void find_unions(const SchemaNode& node, const SchemaPointer& pointer, std::vector<SchemaPointer>& unions) {
  for (const auto& [name, value] : node.items()) {
    if (value.is_structured() && name != "const" && name != "enum") {
      find_unions(value, pointer / name, unions);
    }
  }
  if (member_of(node, "oneOf").is_array() && !node["oneOf"].empty() && unions.size() < kMaxRewrittenUnions) {
    unions.push_back(pointer);
  }
}

bool is_union_tag(const std::string& name, const std::vector<SchemaPointer>& options, const SchemaNode& root) {
  std::set<SchemaNode> seen;
  const auto is_new = [&seen](const SchemaNode& value) { return value.is_primitive() && seen.insert(value).second; };
  return std::ranges::all_of(options, [&](const SchemaPointer& pointer) {
    const SchemaNode& option = root.at(pointer);
    const SchemaNode values = listed_values(member_of(member_of(option, "properties"), name), root);
    return member_of(option, "type") == "object" && !values.empty() && std::all_of(values.begin(), values.end(), is_new);
  });
}

// pydantic does not list a tag with a default as required, but needs it to choose the class.
void require_tag(SchemaNode& option, const std::string& name) {
  SchemaNode& required = option["required"];
  if (std::count(required.begin(), required.end(), name) == 0) {
    required.push_back(name);
  }
}

void rewrite_union(const SchemaPointer& pointer, SchemaNode& root) {
  std::vector<SchemaPointer> options;
  for (const auto& [index, option] : root.at(pointer / "oneOf").items()) {
    options.push_back(reference_target(option, root).value_or(pointer / "oneOf" / index));
  }
  const SchemaNode candidates = member_of(root.at(options.front()), "properties");
  std::vector<std::string> tags;
  int tried = 0;
  for (const auto& candidate : candidates.items()) {
    if (tried == kMaxTagCandidates || listed_values(candidate.value(), root).empty()) {
      continue;
    }
    ++tried;
    if (is_union_tag(candidate.key(), options, root)) {
      tags.push_back(candidate.key());
    }
  }
  // The values of an optional enum may differ between the options by chance. Beside a constant, it stays optional.
  const auto is_constant = [&](const std::string& name) {
    return std::ranges::any_of(options, [&](const SchemaPointer& option) {
      return listed_values(root.at(option / "properties" / name), root).size() == 1;
    });
  };
  if (std::ranges::any_of(tags, is_constant)) {
    std::erase_if(tags, std::not_fn(is_constant));
  }
  for (const std::string& tag : tags) {
    for (const SchemaPointer& option : options) {
      require_tag(root.at(option), tag);
    }
  }
  if (!tags.empty()) {
    rename_keyword(root.at(pointer), "oneOf", "anyOf");
  }
}

}  // namespace

void rewrite_dialects(nlohmann::ordered_json& schema, const nlohmann::ordered_json& root) {
  rewrite_tuple(schema);
  rewrite_pattern_record(schema);
  rewrite_record(schema, root);
  infer_container_type(schema);
}

void rewrite_tagged_unions(nlohmann::ordered_json& root) {
  std::vector<SchemaPointer> unions;
  find_unions(root, SchemaPointer(), unions);
  for (const SchemaPointer& pointer : unions) {
    rewrite_union(pointer, root);
  }
}

}  // namespace rhea
