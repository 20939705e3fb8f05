#include "rhea/hub/bodies/members.h"

#include "rhea/core/text.h"
#include "rhea/hub/bodies/python_literal.h"

#include <algorithm>

namespace rhea {
namespace {

int lower_letter(char letter) {
  return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter;
}

bool has_same_letters(std::string_view written, std::string_view name) {
  std::size_t at = 0;
  for (const char letter : written) {
    if (letter == '_' || letter == '-' || letter == ' ') {
      continue;
    }
    if (at < name.size() && name[at] == '_') {
      ++at;
    }
    if (at == name.size() || lower_letter(letter) != name[at]) {
      return false;
    }
    ++at;
  }
  return at == name.size();
}

std::optional<JsonView> parse_structure_of(const std::string& file, std::string_view written, JsonParser& parser) {
  const std::string_view text = trimmed(written);
  const bool is_enclosed = (text.starts_with('{') && text.ends_with('}')) || (text.starts_with('[') && text.ends_with(']'));
  std::optional<std::string> json = is_enclosed ? python_literal_as_json(text) : std::nullopt;
  if (!json) {
    return std::nullopt;
  }
  try {
    return parser.parse(file, *json, /*has_long_integers=*/true);
  } catch (const Error&) {
    return std::nullopt;  // a text in brackets
  }
}

}  // namespace

bool is_spelling_of(std::string_view written, MemberNames names) {
  return std::ranges::any_of(names, [written](std::string_view name) { return has_same_letters(written, name); });
}

bool names_member(const JsonView& value, MemberNames names) {
  return value.is_object() &&
         std::ranges::any_of(value.names(), [names](std::string_view own) { return is_spelling_of(own, names); });
}

std::optional<JsonView> find_member(const JsonView& value, MemberNames names) {
  if (!value.is_object()) {
    return std::nullopt;
  }
  const std::vector<std::string_view> written = value.names();
  for (const std::string_view name : names) {
    for (const std::string_view own : written) {
      if (!has_same_letters(own, name)) {
        continue;
      }
      if (JsonView member = value[own]; !member.is_null()) {
        return member;
      }
    }
  }
  return std::nullopt;
}

std::string scalar_member(const JsonView& value, MemberNames names) {
  for (const std::string_view name : names) {
    if (const auto member = find_member(value, {name}); member && !member->is_object() && !member->is_array()) {
      return member->is_string() ? std::string(member->string()) : member->to_json();
    }
  }
  return {};
}

std::vector<JsonView> list_member(const JsonView& value, MemberNames names) {
  const auto member = find_member(value, names);
  return member && member->is_array() ? member->items() : std::vector<JsonView>();
}

std::optional<JsonView> as_structure(const JsonView& value, JsonParser& parser) {
  if (value.is_object() || value.is_array()) {
    return value;
  }
  const auto parsed = value.is_string() ? parse_structure_of(value.file(), value.string(), parser) : std::nullopt;
  return parsed ? std::optional(JsonView(value.file(), value.key(), parsed->element())) : std::nullopt;
}

std::optional<JsonView> parse_structure(std::string_view text, JsonParser& parser) {
  static const std::string kName = "the text";
  return parse_structure_of(kName, text, parser);
}

}  // namespace rhea
