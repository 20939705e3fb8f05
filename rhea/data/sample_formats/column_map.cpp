#include "rhea/data/sample_formats/column_map.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/core/shell_word.h"
#include "rhea/data/readers/field_advice.h"
#include "rhea/data/readers/field_names.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

std::string quoted_list_entry(std::string_view text) {
  if (text.find(',') == std::string_view::npos) {
    return std::string(text);
  }
  return fmt::format("{0}{1}{0}", text.find('"') == std::string_view::npos ? '"' : '\'', text);
}

std::string map_entry(std::string_view name, std::string_view column) {
  return quoted_list_entry(fmt::format("{}={}", name, column));
}

// The entry "NAME=" keeps Rhea from looking for such a field.
bool is_optional_field(std::string_view name) {
  return name == "input" || name == "system" || name == "history" || name == "tools" || name == "mark";
}

}  // namespace

std::string shell_setting(std::string_view key, std::string_view value) {
  return shell_word(fmt::format("{}={}", key, value));
}

std::vector<std::string> mapped_columns(const std::vector<std::string>& column_map) {
  std::vector<std::string> columns = column_map;
  for (std::string& entry : columns) {
    entry.erase(0, entry.find('=') + 1);
  }
  std::erase(columns, "");
  return columns;
}

std::string columns_setting(std::string_view key, std::span<const std::string_view> columns) {
  std::vector<std::string> entries;
  std::ranges::transform(columns, std::back_inserter(entries), quoted_list_entry);
  return shell_setting(key, fmt::to_string(fmt::join(entries, ",")));
}

ColumnMap::ColumnMap(const std::vector<std::string>& entries, std::span<const std::string> known)
    : known_(known.begin(), known.end()) {
  for (const std::string& entry : entries) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string::npos || equals == 0 ||
        (equals + 1 == entry.size() && !is_optional_field(entry.substr(0, equals)))) {
      fail_usage("dataset.column_map: \"{}\": expected name=column, as in output=answer", entry);
    }
    const std::string name = entry.substr(0, equals);
    if (column_of(name) != name) {
      fail_usage("dataset.column_map: \"{}\" appears twice. For several columns, use dataset.inputs and dataset.outputs instead",
                 name);
    }
    entries_.emplace_back(name, entry.substr(equals + 1));
  }
  for (const auto& [name, column] : entries_) {
    if (known.empty() || std::find(known.begin(), known.end(), name) != known.end()) {
      continue;
    }
    if (std::find(known.begin(), known.end(), column) != known.end()) {
      fail_usage("dataset.column_map: \"{}={}\" is the wrong way round; write {}={}", name, column, column, name);
    }
    fail_usage("dataset.column_map: this dataset.format has no field \"{}\"{}", name, did_you_mean(name, known));
  }
}

std::string_view ColumnMap::column_of(std::string_view name) const {
  const auto found = std::ranges::find(entries_, name, &Entry::first);
  return found == entries_.end() ? name : std::string_view(found->second);
}

std::optional<JsonView> ColumnMap::find(const JsonView& row, std::string_view name) const {
  auto value = find_field(row, column_of(name));
  return value && !value->is_null() ? value : std::nullopt;
}

JsonView ColumnMap::require(const JsonView& row, std::string_view name) const {
  if (const auto found = find(row, name)) {
    return *found;
  }
  if (find_field(row, column_of(name))) {
    fail("{}: the field \"{}\" is null. Remove such records, or fill them in", row.file(), column_of(name));
  }
  fail("{}: the record has no field \"{}\"; it has {}{}", row.file(), column_of(name), list_fields(row), advice(row, name));
}

std::string ColumnMap::setting_with(const std::vector<Entry>& changes) const {
  std::vector<std::string> written;
  for (const auto& [name, column] : entries_) {
    if (std::ranges::find(changes, name, &Entry::first) == changes.end()) {
      written.push_back(map_entry(name, column));
    }
  }
  for (const auto& [name, column] : changes) {
    written.push_back(map_entry(name, column));
  }
  return shell_setting("dataset.column_map", fmt::to_string(fmt::join(written, ",")));
}

std::string ColumnMap::advice(const JsonView& row, std::string_view name) const {
  for (const auto& [known, column] : entries_) {
    const bool may_swap = column != known && (known_.empty() || std::ranges::count(known_, column) > 0);
    if (may_swap && (column == name || known == name) && row.has(known)) {
      return fmt::format(". dataset.column_map={}={} is the wrong way round; write {}={}", known, column, column, known);
    }
  }
  if (const std::string_view root = root_field(row, column_of(name)); !root.empty()) {
    const JsonView parent = row[root];
    if (parent.is_object()) {
      return fmt::format(". {:?} has {}", root, list_fields(parent));
    }
    if (parent.is_array()) {
      return fmt::format(". {:?} has {} elements, which count from 0", root, parent.items().size());
    }
    return fmt::format(". {:?} is neither an object nor a list", root);
  }
  if (std::string layout = layout_advice(row); !layout.empty()) {
    return layout;
  }
  const char* of_pairs =
      name == "chosen"
          ? ". If a column says which response is better, first swap the pairs so that the better one always has the same field"
          : "";
  return fmt::format("{}. Name the field with {}", of_pairs, setting_with({{std::string(name), "..."}}));
}

}  // namespace rhea
