// Decides the kind of each output column.

#include "rhea/core/error.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/table/table_survey.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

// A set is enforced by a pattern, which has no room for many labels or for characters that JSON escapes.
bool can_enforce_set(const std::vector<std::string>& labels) {
  constexpr std::size_t kMostBytes = 450;
  const std::string all = fmt::to_string(fmt::join(labels, "|"));
  return all.size() <= kMostBytes && std::ranges::none_of(all, [](unsigned char c) { return c < ' ' || c == '"' || c == '\\'; });
}

std::map<std::string, ColumnKind> kinds_by_output(const TableSpec& table, const std::map<std::string, ColumnKind>& given) {
  const std::vector<std::string> names = table.output_names();
  std::map<std::string, ColumnKind> kinds;
  for (const auto& [name, kind] : given) {
    const auto output = std::ranges::find(names, canonical_field_name(name), canonical_field_name);
    if (output == names.end()) {
      fail_usage("dataset.output_kinds: there is no output {:?} among {:?}", name, fmt::join(names, ", "));
    }
    kinds[*output] = kind;
  }
  return kinds;
}

// Account and phone numbers have one length, and either recur or are longer than any amount.
bool are_numeric_codes(const ValueCounts& values, std::int64_t cells) {
  constexpr std::size_t kShortest = 4;
  constexpr std::size_t kLong = 9;
  const std::size_t length = values.empty() ? 0 : values.begin()->first.size();
  const auto is_code = [length](const auto& entry) {
    return entry.first.size() == length && entry.first.find_first_not_of("+0123456789") == std::string::npos;
  };
  return length >= kShortest && std::ranges::all_of(values, is_code) && (length >= kLong || cells >= 3 * std::ssize(values));
}

// New rows can only take a constraint away.
ColumnKind inherited_kind(ColumnKind earlier, const OutputColumn& column) {
  const bool is_lost = earlier == ColumnKind::kCopy || (earlier == ColumnKind::kLabel && column.values.empty());
  return is_lost ? ColumnKind::kExact : earlier;
}

}  // namespace

// pandas writes them as 1.0 if a cell is missing.
bool TableSurvey::Column::has_class_numbers() const {
  constexpr std::int64_t kRowsPerClass = 10;
  const auto is_whole = [](const auto& entry) {
    return type_of_text(entry.first) == CellType::kInteger || entry.first.ends_with(".0");
  };
  const auto singletons = std::ranges::count(values, 1, &ValueCounts::value_type::second);
  const bool are_classes = are_numeric_codes(values, trained.filled) ||
                           (std::ranges::all_of(values, is_whole) && trained.filled >= kRowsPerClass * std::ssize(values));
  return values.size() > 1 && value_bytes <= kClosedSetBytes && !trained.is_extracted() && are_classes &&
         trained.filled >= std::max(kRowsOfEvidence, kRowsPerSingleton * singletons);
}

// Beyond is_closed(): typos do not open a set, and recurring codes or a few recurring integers are classes.
bool TableSurvey::Column::is_label(CellType type) const {
  constexpr std::int64_t kMostClasses = 20;  // more are closed all the same, and get the scores of an amount too
  if (value_bytes > kClosedSetBytes) {
    return false;
  }
  if (const bool are_codes = are_numeric_codes(values, trained.filled); are_codes || type == CellType::kInteger) {
    return (are_codes || std::ssize(values) <= kMostClasses) && has_class_numbers();
  }
  Column clean;
  clean.trained = trained;
  clean.values = values;
  if (2 * std::ssize(values) < trained.filled) {
    std::erase_if(clean.values, [this](const auto& entry) {
      return is_missing_value(entry.first) || intended_label(entry.first, values).has_value();
    });
  }
  return type == CellType::kText && clean.is_closed();
}

// A column that the model has written freely before gets no constraint from the new rows alone.
ColumnKind TableSurvey::Column::measured_kind(const OutputColumn& column, bool is_new) const {
  if (is_new && kind.is_set()) {
    return ColumnKind::kSet;
  }
  if (!column.values.empty() || (is_new && !is_closed() && is_label(column.type))) {
    return ColumnKind::kLabel;
  }
  if (trained.is_extracted()) {
    return ColumnKind::kExact;
  }
  if (kind.is_amount() && !are_numeric_codes(values, trained.filled)) {
    return ColumnKind::kAmount;
  }
  const bool is_mostly_new =
      value_bytes > kClosedSetBytes || 2 * std::ranges::count(values, 1, &ValueCounts::value_type::second) >= trained.filled;
  return column.type == CellType::kText && is_mostly_new && kind.is_wordy() ? ColumnKind::kProse : ColumnKind::kExact;
}

ColumnRule TableSurvey::Column::rule_of(ColumnKind wanted, const std::string& name, const ColumnRule& earlier) const {
  const bool continues = earlier.kind == wanted;
  if (wanted == ColumnKind::kLabel && (value_bytes > kClosedSetBytes || (values.empty() && !continues && all.filled > 0))) {
    fail_usage("the training rows have no values of the column {:?}, or too many for a label: add dataset.output_kinds={}=exact",
               name, name);
  }
  if (wanted == ColumnKind::kAmount) {
    const std::optional<double> median = kind.median();
    if (!median && !continues) {
      fail_usage("dataset.output_kinds: the column {:?} has no numbers, so it is no amount", name);
    }
    return {.kind = wanted,
            .median = median.value_or(earlier.median),
            .has_decimal_comma = continues ? earlier.has_decimal_comma : kind.has_decimal_comma()};
  }
  if (wanted != ColumnKind::kSet) {
    return {.kind = wanted};
  }
  ColumnRule rule = kind.as_set(continues ? std::optional(earlier.separator) : std::nullopt);
  std::set<std::string> labels(rule.labels.begin(), rule.labels.end());
  labels.insert(earlier.labels.begin(), earlier.labels.end());
  rule.labels.assign(labels.begin(), labels.end());
  if (!can_enforce_set(rule.labels) || (continues ? earlier.labels.empty() : !kind.is_set())) {
    rule.labels.clear();
  }
  return rule;
}

void TableSurvey::describe_columns(TableSpec& table, const TableSpec& earlier,
                                   const std::map<std::string, ColumnKind>& given) const {
  const auto named = kinds_by_output(table, given);
  const std::vector<std::string> copied = std::exchange(table.copied, {});
  for (OutputColumn& column : table.outputs) {
    const Column& survey = columns_[std::ranges::find(outputs_, column.name) - outputs_.begin()];
    ColumnKind kind = inherited_kind(earlier.rule(column.name).kind, column);
    if (named.contains(column.name)) {
      kind = named.at(column.name);
    } else if (std::ranges::count(copied, column.name) > 0) {
      kind = ColumnKind::kCopy;
    } else if (!earlier.rules.contains(column.name)) {
      kind = survey.measured_kind(column, /*is_new=*/earlier.find_output(column.name) == nullptr);
    }
    const ColumnRule& inherited = earlier.rule(column.name);
    ColumnRule& rule = table.rules[column.name];
    rule = survey.rule_of(kind, column.name, inherited);
    rule.is_declared = named.contains(column.name) || (inherited.is_declared && inherited.kind == kind);
    rule.has_numbers =
        column.type == CellType::kText && (survey.trained.filled > 0 ? survey.kind.is_amount() : inherited.has_numbers);
    if (rule.separator.empty() && column.type != CellType::kJson) {
      rule.labels.clear();  // Python's lists are not enforced
    }
    const OutputColumn* known = earlier.find_output(column.name);
    const bool has_classes = known != nullptr ? !column.values.empty() : survey.has_class_numbers();
    if (kind == ColumnKind::kLabel || (kind == ColumnKind::kAmount && !rule.is_declared && has_classes)) {
      column.values = survey.values_with(known != nullptr ? known->values : column.values);
    } else if (column.type != CellType::kBoolean) {
      column.values.clear();
    }
    if (kind == ColumnKind::kCopy) {
      table.copied.push_back(column.name);
    }
  }
}

}  // namespace rhea
