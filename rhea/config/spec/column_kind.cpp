#include "rhea/config/spec/column_kind.h"

#include "rhea/core/json_view.h"
#include "rhea/core/text.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr auto kColumnKindNames = std::to_array<std::string_view>({"label", "set", "copy", "amount", "exact", "prose"});

std::vector<std::string> labels_of_array(std::string_view cell) {
  const std::string place = "cell";
  std::string text(cell);
  if (text.starts_with("['")) {  // as Python prints a list
    std::ranges::replace(text, '\'', '"');
  }
  std::vector<std::string> labels;
  try {
    JsonParser parser;
    for (const JsonView& item : parser.parse(place, text).items()) {
      labels.emplace_back(item.string());
    }
  } catch (const Error&) {
    return {std::string(cell)};
  }
  return labels;
}

// Groups have three digits, unlike the parts of a date, a version or a list.
std::optional<double> parse_grouped_number(std::string digits, bool has_decimal_comma) {
  const char decimal = decimal_mark_of(digits).value_or(has_decimal_comma ? ',' : '.');
  const char group = decimal == ',' ? '.' : ',';
  for (std::size_t at = digits.find(group); at != std::string::npos; at = digits.find(group)) {
    if (std::min(digits.find_first_not_of(kDecimalDigits, at + 1), digits.size()) != at + 4) {
      return std::nullopt;
    }
    digits.erase(at, 1);
  }
  std::ranges::replace(digits, ',', '.');
  const bool is_code = digits.size() > 1 && digits[0] == '0' && digits[1] != '.';
  return is_code ? std::nullopt : parse_number<double>(digits);
}

}  // namespace

std::string_view name_of(ColumnKind kind) {
  return kColumnKindNames.at(static_cast<std::size_t>(kind));
}

ColumnKind column_kind_named(std::string_view name) {
  const auto* found = std::ranges::find(kColumnKindNames, name);
  if (found == kColumnKindNames.end()) {
    fail_usage("{:?} is not a kind of column: expected one of {}", name, fmt::join(kColumnKindNames, ", "));
  }
  return static_cast<ColumnKind>(found - kColumnKindNames.begin());
}

std::map<std::string, ColumnKind> parse_output_kinds(const std::vector<std::string>& entries) {
  std::map<std::string, ColumnKind> kinds;
  for (const std::string& entry : entries) {
    const std::size_t equals = entry.rfind('=');
    if (equals == std::string::npos) {
      fail_usage("dataset.output_kinds: expected COLUMN=KIND, as in reply=prose, but got {:?}", entry);
    }
    kinds[entry.substr(0, equals)] = column_kind_named(entry.substr(equals + 1));
  }
  return kinds;
}

std::vector<std::string> items_of_cell(std::string_view cell, std::string_view separator) {
  if (separator.empty() && !cell.empty()) {
    return labels_of_array(cell);
  }
  std::vector<std::string> labels;
  while (!cell.empty()) {
    const std::size_t end = std::min(cell.find(trimmed(separator)), cell.size());
    labels.emplace_back(trimmed(cell.substr(0, end)));
    cell.remove_prefix(std::min(end + 1, cell.size()));
  }
  std::erase(labels, "");
  return labels;
}

std::set<std::string> labels_of_cell(std::string_view cell, std::string_view separator) {
  const std::vector<std::string> items = items_of_cell(cell, separator);
  return {items.begin(), items.end()};
}

std::optional<char> decimal_mark_of(std::string_view cell) {
  cell = cell.substr(0, cell.find_last_of(kDecimalDigits) + 1);
  const std::size_t last = cell.find_last_of(".,");
  if (last == std::string_view::npos) {
    return std::nullopt;
  }
  cell.remove_prefix(std::min(last, cell.find_first_of(kDecimalDigits)));
  const std::string_view end = cell.substr(cell.find_last_of(".,"));
  const char other = end.front() == ',' ? '.' : ',';
  if (end.size() != 4 || cell.starts_with('0') || cell.find(other) != std::string_view::npos) {
    return end.front();
  }
  return std::ranges::count(cell, end.front()) > 1 ? std::optional(other) : std::nullopt;
}

std::optional<Amount> parse_amount(std::string_view cell, bool has_decimal_comma) {
  constexpr std::size_t kLongestUnit = 8;
  constexpr double kLargestExact = 1e15;
  const std::size_t begin = cell.find_first_of(kDecimalDigits);
  if (begin == std::string_view::npos) {
    return std::nullopt;
  }
  const std::size_t end = cell.find_last_of(kDecimalDigits) + 1;
  const std::optional<double> number = parse_grouped_number(std::string(cell.substr(begin, end - begin)), has_decimal_comma);
  std::string unit(cell.substr(0, begin));
  const double sign = std::erase(unit, '-') > 0 ? -1 : 1;
  const bool is_prefix = !unit.empty() && (std::isalpha(static_cast<unsigned char>(unit.back())) != 0 || unit.back() == '.');
  const bool is_name = std::ranges::count_if(unit, [](unsigned char c) { return std::islower(c) != 0; }) > 2;  // "Tier 2"
  unit += cell.substr(end);
  std::erase(unit, ' ');
  if (!number || *number >= kLargestExact || is_prefix || is_name || unit.size() > kLongestUnit) {
    return std::nullopt;
  }
  return Amount{.value = sign * *number, .unit = unit};
}

}  // namespace rhea
