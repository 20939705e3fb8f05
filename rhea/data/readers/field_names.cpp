#include "rhea/data/readers/field_names.h"

#include "rhea/core/lower_case.h"
#include "rhea/core/text.h"
#include "rhea/tokenizers/text/pattern.h"

#include <algorithm>
#include <cctype>

namespace rhea {
namespace {

bool names_any(std::span<const std::string> cells, std::span<const std::string_view> names) {
  return std::ranges::any_of(cells, [&](const std::string& cell) { return is_one_of_fields(cell, names); });
}

bool is_same_field(std::string_view a, std::string_view b) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; };
  if (std::ranges::all_of(a, is_plain) && std::ranges::all_of(b, is_plain)) {
    return a == b;
  }
  return canonical_field_name(a) == canonical_field_name(b);
}

// A negative index counts from the end.
std::optional<JsonView> find_element(const JsonView& list, std::string_view written) {
  const std::vector<JsonView> items = list.items();
  const auto index = parse_number<std::int64_t>(written);
  if (!index || *index < -std::ssize(items) || *index >= std::ssize(items)) {
    return std::nullopt;
  }
  return items[static_cast<std::size_t>(*index < 0 ? *index + std::ssize(items) : *index)];
}

std::optional<JsonView> find_child(const JsonView& parent, std::string_view name) {
  if (parent.is_null()) {
    return parent;
  }
  if (parent.is_array()) {
    return find_element(parent, name);
  }
  const auto field = parent.is_object() ? match_field(parent, name) : std::nullopt;
  return field ? parent.find(*field) : std::nullopt;
}

}  // namespace

std::string canonical_field_name(std::string_view name) {
  constexpr std::string_view kNoBreakSpace = "\u00A0";
  std::string text = lower_case(std::string(name));
  replace_all(text, kNoBreakSpace, " ");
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
    found = std::ranges::find_if(names, [name](std::string_view own) { return is_same_field(own, name); });
  }
  return found == names.end() ? std::nullopt : std::optional(*found);
}

std::optional<JsonView> find_field(const JsonView& record, std::string_view path) {
  std::optional<JsonView> value = record;
  while (value && !path.empty()) {
    if (auto whole = find_child(*value, path)) {
      return whole;
    }
    const std::size_t end = std::min(path.find_first_of(".[]"), path.size());
    value = find_child(*value, path.substr(0, end));
    path.remove_prefix(std::min(path.find_first_not_of(".[]", end), path.size()));
    if (path.empty()) {
      return value;
    }
  }
  return std::nullopt;
}

std::string_view root_field(const JsonView& record, std::string_view path) {
  if (const auto whole = match_field(record, path)) {
    return *whole;
  }
  return match_field(record, path.substr(0, path.find_first_of(".["))).value_or("");
}

bool is_chat_header(std::span<const std::string> cells) {
  return names_any(cells, kPromptNames) && names_any(cells, kResponseNames);
}

bool has_known_field_name(std::span<const std::string> cells) {
  constexpr std::string_view kText[] = {"text"};
  return names_any(cells, kText) || names_any(cells, kMessagesNames) || names_any(cells, kPromptNames) ||
         names_any(cells, kResponseNames);
}

std::vector<std::string> singular_words(std::string_view name) {
  std::vector<std::string> words;
  unsigned char previous = ' ';
  for (const unsigned char c : name) {
    if (std::isalpha(c) != 0) {
      if (std::isalpha(previous) == 0 || (std::islower(previous) != 0 && std::isupper(c) != 0)) {
        words.emplace_back();
      }
      words.back() += static_cast<char>(std::tolower(c));
    }
    previous = c;
  }
  for (std::string& word : words) {
    if (word.ends_with('s') && !word.ends_with("ss")) {
      word.pop_back();
    }
  }
  return words;
}

}  // namespace rhea
