#include "rhea/data/sample_formats/template_variables.h"

#include "rhea/chat/messages.h"
#include "rhea/data/readers/field_names.h"

#include <algorithm>
#include <cctype>

namespace rhea {

TemplateVariables template_variables(const JsonView& record, const ColumnMap& columns) {
  TemplateVariables variables;
  for (const auto& [name, field] : record.fields()) {
    if (field.is_null()) {
      continue;
    }
    const jinja::Value value = to_jinja(field);
    variables.emplace_back(name, value);
    if (const std::string canonical = canonical_field_name(name); !record.find(canonical)) {
      variables.emplace_back(canonical, value);
    }
  }
  for (const auto& [name, column] : columns.entries()) {
    if (const auto value = columns.find(record, name)) {
      variables.emplace_back(name, to_jinja(*value));
    }
  }
  return variables;
}

std::set<std::string> names_in_tags(std::string_view source) {
  std::set<std::string> names;
  std::string word;
  int depth = 0;
  for (const char c : source) {
    if (depth > 0 && (std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_')) {
      word += c;
      continue;
    }
    names.insert(std::exchange(word, {}));
    depth = std::max(0, depth + (c == '{' ? 1 : 0) - (c == '}' ? 1 : 0));
  }
  return names;
}

}  // namespace rhea
