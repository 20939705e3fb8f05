// Finds the parameters of tools that take strings, which some formats of calls cannot tell from other values.
#include "rhea/chat/tool_calls.h"
#include "rhea/core/json_view.h"

#include <map>

namespace rhea {
namespace {

struct AllowedValues {
  bool strings = false;
  bool null = false;
};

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

// Remembers each definition, so that the work stays linear and a cycle ends.
class SchemaWalk {
 public:
  explicit SchemaWalk(JsonView root) : root_(std::move(root)) {}

  void add(const JsonView& schema, int depth, AllowedValues& allowed) {
    constexpr int kMaxDepth = 32;
    if (depth > kMaxDepth) {
      return;
    }
    for (const JsonView& type : listed(member_of(schema, "type"))) {
      allowed.strings = allowed.strings || (type.is_string() && type.string() == "string");
      allowed.null = allowed.null || (type.is_string() && type.string() == "null");
    }
    for (const char* keyword : {"enum", "const"}) {
      for (const JsonView& value : listed(member_of(schema, keyword))) {
        allowed.strings = allowed.strings || value.is_string();
        allowed.null = allowed.null || value.is_null();
      }
    }
    for (const char* keyword : {"anyOf", "oneOf", "allOf"}) {
      for (const JsonView& option : listed(member_of(schema, keyword))) {
        add(option, depth + 1, allowed);
      }
    }
    if (const auto reference = member_of(schema, "$ref"); reference && reference->is_string()) {
      const AllowedValues referred = of_definition(reference->string(), depth + 1);
      allowed = {.strings = allowed.strings || referred.strings, .null = allowed.null || referred.null};
    }
  }

 private:
  AllowedValues of_definition(std::string_view reference, int depth) {
    const auto [known, is_new] = definitions_.try_emplace(reference);
    const std::size_t slash = reference.rfind('/');
    if (is_new && reference.starts_with("#/") && slash > 1) {
      if (const auto definition = member_of(member_of(root_, reference.substr(2, slash - 2)), reference.substr(slash + 1))) {
        add(*definition, depth, known->second);
      }
    }
    return known->second;
  }

  JsonView root_;
  std::map<std::string_view, AllowedValues> definitions_;
};

}  // namespace

void add_text_parameters(const JsonView& function, TextParameters& parameters) {
  const auto name = member_of(function, "name");
  const auto schema = member_of(function, "parameters");
  const auto properties = member_of(schema, "properties");
  if (!name || !name->is_string() || !schema || !properties || !properties->is_object()) {
    return;
  }
  SchemaWalk walk(*schema);
  for (const auto& [key, property] : properties->fields()) {
    AllowedValues allowed;
    walk.add(property, 0, allowed);
    if (allowed.strings) {
      parameters[{std::string(name->string()), std::string(key)}] = allowed.null;
    }
  }
}

}  // namespace rhea
