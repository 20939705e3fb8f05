// Reads from the tools' schemas which types their parameters take.
#include "rhea/chat/tool_calls.h"
#include "rhea/core/json_view.h"
#include "rhea/core/lower_case.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

std::optional<JsonView> member_of(const std::optional<JsonView>& object, std::string_view name) {
  return object && object->is_object() ? object->find(name) : std::nullopt;
}

// Returns the items of a list, and any other value alone.
std::vector<JsonView> listed(const std::optional<JsonView>& value) {
  if (!value) {
    return {};
  }
  return value->is_array() ? value->items() : std::vector{*value};
}

std::string_view type_of_json(std::string_view json) {
  constexpr auto kJsonTypes =
      std::to_array<std::string_view>({"string", "array", "object", "null", "boolean", "boolean", "number", "integer"});
  const std::size_t of_digits = kJsonTypes.size() - (json.find_first_of(".e") == std::string_view::npos ? 1 : 2);
  return kJsonTypes.at(std::min(std::string_view(R"("[{ntf)").find(json.front()), of_digits));
}

// Remembers each definition, so that the work stays linear and a cycle ends.
struct SchemaWalk {
  using Types = std::set<std::string>;
  JsonView root;
  std::map<std::string_view, Types> definitions = {};

  Types types_of(const std::optional<JsonView>& schema, int depth) {
    constexpr int kMaxDepth = 32;
    Types types;
    if (depth > kMaxDepth) {
      return types;
    }
    for (const JsonView& type : listed(member_of(schema, "type"))) {
      if (type.is_string()) {
        const std::string name = lower_case(std::string(type.string()));  // Gemini writes capitals
        types.insert({name, name == "number" ? "integer" : name});
      }
    }
    for (const char* keyword : {"enum", "const"}) {
      for (const JsonView& value : listed(member_of(schema, keyword))) {
        types.emplace(type_of_json(value.to_json()));
      }
    }
    for (const char* keyword : {"anyOf", "oneOf", "allOf"}) {
      for (const JsonView& option : listed(member_of(schema, keyword))) {
        types.merge(types_of(option, depth + 1));
      }
    }
    if (const auto reference = member_of(schema, "$ref"); reference && reference->is_string()) {
      types.merge(of_definition(reference->string(), depth + 1));
    }
    return types;
  }

  Types of_definition(std::string_view reference, int depth) {
    const auto [known, is_new] = definitions.try_emplace(reference);
    const std::size_t slash = reference.rfind('/');
    if (is_new && reference.starts_with("#/") && slash > 1) {
      known->second = types_of(member_of(member_of(root, reference.substr(2, slash - 2)), reference.substr(slash + 1)), depth);
    }
    return known->second;
  }
};

}  // namespace

bool TextParameters::allows(const std::string& tool, const std::string& key, std::string_view json) const {
  const auto own = types.find({tool, key});
  return own == types.end() || !own->second.contains("string") || own->second.contains(std::string(type_of_json(json)));
}

void add_text_parameters(const JsonView& function, TextParameters& parameters) {
  const auto name = member_of(function, "name");
  const auto schema = member_of(function, "parameters");
  const auto properties = member_of(schema, "properties");
  if (!name || !name->is_string() || !schema || !properties || !properties->is_object()) {
    return;
  }
  const auto adds_keys = [&](const char* keyword) { return schema->has(keyword) && (*schema)[keyword].to_json() != "false"; };
  if (std::ranges::none_of(std::array{"additionalProperties", "patternProperties", "allOf", "anyOf", "oneOf"}, adds_keys)) {
    parameters.closed_tools.emplace(name->string());
  }
  SchemaWalk walk{.root = *schema};
  for (const auto& [key, property] : properties->fields()) {
    parameters.types[{std::string(name->string()), std::string(key)}] = walk.types_of(property, 0);
  }
}

}  // namespace rhea
