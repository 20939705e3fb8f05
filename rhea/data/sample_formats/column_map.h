// What the fields that a format reads are called in the rows of a data set: dataset.column_map.
#pragma once

#include "rhea/core/json_view.h"

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {

class ColumnMap {
 public:
  using Entry = std::pair<std::string, std::string>;  // name, column

  // Each entry is "name=column", where a column is a path for find_field(). Throws UsageError for another form, for a name that
  // is there twice, and for one that is not among the names that the format reads; none: it reads all.
  explicit ColumnMap(const std::vector<std::string>& entries, std::span<const std::string> known = {});

  std::string_view column_of(std::string_view name) const;  // the name itself if it has no entry
  const std::vector<Entry>& entries() const { return entries_; }

  // Nothing if the field is missing or null.
  std::optional<JsonView> find(const JsonView& row, std::string_view name) const;
  // Throws Error naming the fields that the row has, with advice.
  JsonView require(const JsonView& row, std::string_view name) const;

  // Returns the setting for this map with other columns for some names, quoted for the shell. A setting replaces the whole map,
  // so advice has to repeat the other entries.
  std::string setting_with(const std::vector<Entry>& changes) const;

 private:
  std::string advice(const JsonView& row, std::string_view name) const;

  std::vector<Entry> entries_;
  std::vector<std::string> known_;
};

// Returns the column of each entry.
std::vector<std::string> mapped_columns(const std::vector<std::string>& column_map);

// Returns "key=a,b" for a list of columns, quoted for the shell.
std::string columns_setting(std::string_view key, std::span<const std::string_view> columns);

// Returns "key=value", quoted for the shell if it needs that.
std::string shell_setting(std::string_view key, std::string_view value);

}  // namespace rhea
