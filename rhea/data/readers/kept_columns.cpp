#include "rhea/data/readers/kept_columns.h"

#include "rhea/core/json_string.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/printable.h"
#include "rhea/core/text.h"
#include "rhea/data/readers/field_names.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

JsonView required_column(const JsonView& record, const std::string& name, std::string_view key) {
  const auto cell = record.is_object() ? find_field(record, name) : std::nullopt;
  if (!cell) {
    fail_usage("{}: the record has no column {:?} ({}); it has {}", record.file(), name, key,
               record.is_object() ? list_fields(record) : "none");
  }
  return *cell;
}

// Converts "0,5". The comma of "1,500" may separate thousands, so it stays.
std::string with_decimal_point(std::string number) {
  const std::size_t comma = number.find(',');
  if (comma != std::string::npos && (number.size() - comma != 4 || number.starts_with("0,"))) {
    number[comma] = '.';
  }
  return number;
}

}  // namespace

std::string kept_columns(const JsonView& record, const SourceOptions& options) {
  if (std::ranges::count(options.columns, "*") > 0) {
    return record.to_json();
  }
  std::string members;
  for (const std::string& name : options.columns) {
    members += members.empty() ? "" : ",";
    members += json_string(name) + ":" + required_column(record, name, "dataset.columns").to_json();
  }
  return "{" + members + "}";
}

double record_weight(const JsonView& record, const std::string& weight_column) {
  if (weight_column.empty()) {
    return 1;
  }
  const JsonView cell = required_column(record, weight_column, "dataset.weight_column");
  const double weight = cell_number(cell);
  if (weight < 0 || !std::isfinite(static_cast<float>(weight))) {
    cell.refuse("a weight must be a finite number of at least 0, not {}", weight);
  }
  return weight;
}

double cell_number(const JsonView& cell) {
  const std::string written = lower_case(cell.is_string() ? std::string(cell.string()) : cell.to_json());
  const std::string_view text = trimmed(written, " \t");
  if (text == "true" || text == "false") {
    return text == "true" ? 1 : 0;
  }
  const auto value = parse_number<double>(with_decimal_point(std::string(text)));
  if (!value) {
    constexpr std::size_t kShown = 40;
    cell.refuse("expected a number such as 2 or 0.5, not {}", shortened(cell.to_json(), kShown));
  }
  return *value;
}

}  // namespace rhea
