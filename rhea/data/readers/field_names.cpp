#include "rhea/data/readers/field_names.h"

#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"

#include <algorithm>

namespace rhea {
namespace {

bool names_any(std::span<const std::string> cells, std::span<const std::string_view> names) {
  return std::ranges::any_of(cells, [&](const std::string& cell) { return is_one_of_fields(cell, names); });
}

}  // namespace

std::string canonical_field_name(std::string_view name) {
  constexpr std::string_view kNoBreakSpace = "\u00A0";
  std::string text = lower_case(std::string(name));
  for (std::size_t at = text.find(kNoBreakSpace); at != std::string::npos; at = text.find(kNoBreakSpace, at)) {
    text.replace(at, kNoBreakSpace.size(), " ");
  }
  text = std::string(trimmed(text));
  if (text.ends_with(':')) {
    text.pop_back();
  }
  std::ranges::replace_if(text, [](char c) { return c == ' ' || c == '-'; }, '_');
  return text;
}

bool is_one_of_fields(std::string_view name, std::span<const std::string_view> canonical_names) {
  constexpr std::size_t kLongestName = 256;
  return name.size() <= kLongestName && std::ranges::find(canonical_names, canonical_field_name(name)) != canonical_names.end();
}

std::optional<std::string_view> match_field(const JsonView& record, std::string_view name) {
  const std::vector<std::string_view> names = record.names();
  auto found = std::ranges::find(names, name);
  if (found == names.end()) {
    found = std::ranges::find(names, canonical_field_name(name), canonical_field_name);
  }
  return found == names.end() ? std::nullopt : std::optional(*found);
}

bool is_chat_header(std::span<const std::string> cells) {
  return names_any(cells, kPromptNames) && names_any(cells, kResponseNames);
}

bool has_known_field_name(std::span<const std::string> cells) {
  constexpr std::string_view kText[] = {"text"};
  return names_any(cells, kText) || names_any(cells, kMessagesNames) || names_any(cells, kPromptNames) ||
         names_any(cells, kResponseNames);
}

}  // namespace rhea
