#include "rhea/eval/scores/column_scores.h"

#include "rhea/data/table/table_example.h"
#include "rhea/eval/matching/json_answer.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/eval/tasks/answers.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

// A metric is the sum of one score over that of another.
struct ColumnRatio {
  const char* metric;
  const char* numerator;
  const char* denominator;  // null: the number of rows
  bool is_fraction;
};

constexpr auto kColumnRatios = std::to_array<ColumnRatio>({
    {.metric = ".abs_error", .numerator = ".abs_error", .denominator = ".has_amount", .is_fraction = false},
    {.metric = ".constant_error", .numerator = ".constant_error", .denominator = ".has_amount", .is_fraction = false},
    {.metric = ".precision", .numerator = ".labels_right", .denominator = ".labels_predicted", .is_fraction = true},
    {.metric = ".recall", .numerator = ".labels_right", .denominator = ".labels_expected", .is_fraction = true},
    {.metric = ".token_f1", .numerator = ".token_f1", .denominator = ".has_prose", .is_fraction = true},
    {.metric = kLiteralMatch, .numerator = kLiteralMatch, .denominator = nullptr, .is_fraction = true},
});

using CellScores = std::map<std::string, double>;

std::optional<double> value_in_unit(const ColumnRule& rule, std::string_view cell, const Amount& reference) {
  const std::optional<Amount> given = parse_amount(cell, rule.has_decimal_comma);
  return given && given->unit == reference.unit ? std::optional(given->value) : std::nullopt;
}

CellScores amount_scores(const ColumnRule& rule, std::string_view expected, std::string_view predicted) {
  const std::optional<Amount> right = parse_amount(expected, rule.has_decimal_comma);
  if (!right) {
    return {{"has_amount", 0}, {"abs_error", 0}, {"constant_error", 0}};
  }
  const double value = value_in_unit(rule, predicted, *right).value_or(0);
  return {
      {"has_amount", 1}, {"abs_error", std::abs(value - right->value)}, {"constant_error", std::abs(rule.median - right->value)}};
}

CellScores set_scores(const ColumnRule& rule, std::string_view expected, std::string_view predicted) {
  const std::set<std::string> right = labels_of_cell(comparable_text(expected), rule.separator);
  const std::set<std::string> given = labels_of_cell(comparable_text(predicted), rule.separator);
  const auto common = std::ranges::count_if(given, [&right](const std::string& label) { return right.contains(label); });
  return {{"labels_right", static_cast<double>(common)},
          {"labels_predicted", static_cast<double>(given.size())},
          {"labels_expected", static_cast<double>(right.size())}};
}

CellScores cell_scores(const ColumnRule& rule, std::string_view expected, std::string_view predicted) {
  const bool has_any = !expected.empty() || !predicted.empty();
  switch (rule.kind) {
    case ColumnKind::kAmount: return amount_scores(rule, expected, predicted);
    case ColumnKind::kSet: return set_scores(rule, expected, predicted);
    case ColumnKind::kProse: return {{"has_prose", has_any ? 1 : 0}, {"token_f1", has_any ? token_f1(predicted, expected) : 0}};
    default: return {};
  }
}

ColumnKind declared_kind(const ColumnRule& rule) {
  return rule.is_declared ? rule.kind : ColumnKind::kExact;
}

std::vector<std::string> outputs_declared_as(const TableSpec& table, ColumnKind kind) {
  std::vector<std::string> names = table.output_names();
  std::erase_if(names, [&](const std::string& name) { return declared_kind(table.rule(name)) != kind; });
  return names;
}

std::string comparable_amount(const ColumnRule& rule, const std::string& cell) {
  const std::optional<Amount> amount = parse_amount(cell, rule.has_decimal_comma);
  return amount ? fmt::format("{}{}", amount->value, amount->unit) : cell;
}

std::string comparable_cell(const ColumnRule& rule, const std::string& cell) {
  switch (declared_kind(rule)) {
    case ColumnKind::kSet: return fmt::to_string(fmt::join(labels_of_cell(comparable_text(cell), rule.separator), ", "));
    case ColumnKind::kAmount: return comparable_amount(rule, cell);
    case ColumnKind::kProse: return {};
    default: return cell;
  }
}

Metric column_metric(const std::string& column, const ColumnRatio& ratio, std::span<const Outcome> outcomes) {
  const auto score = [&column](const char* name) -> PerOutcome {
    return [&column, name](const Outcome& outcome) { return name == nullptr ? 1 : outcome.scores.at(column + name); };
  };
  Metric metric = ratio_or_zero(column + ratio.metric, outcomes, score(ratio.numerator), score(ratio.denominator));
  metric.is_fraction = ratio.is_fraction;
  metric.is_binary = ratio.denominator == nullptr;
  return metric;
}

}  // namespace

bool can_forgive(ColumnKind kind) {
  return kind == ColumnKind::kSet || kind == ColumnKind::kAmount || kind == ColumnKind::kProse;
}

std::string forgiving_kinds(const TableSpec& table) {
  std::vector<std::string> kinds;
  for (const auto& [name, rule] : table.rules) {
    if (can_forgive(declared_kind(rule))) {
      kinds.push_back(fmt::format("{}={}", name, name_of(rule.kind)));
    }
  }
  return fmt::to_string(fmt::join(kinds, ","));
}

bool is_all_declared_prose(const TableSpec& table) {
  return outputs_declared_as(table, ColumnKind::kProse).size() == table.outputs.size();
}

std::string comparable_row(const TableSpec& table, const std::string& response) {
  auto cells = cells_of_response(table, response);
  if (!cells || is_all_declared_prose(table)) {
    return response;
  }
  for (std::size_t i = 0; i < cells->size(); ++i) {
    (*cells)[i] = comparable_cell(table.rule(table.outputs[i].name), (*cells)[i]);
  }
  return table_response(table, "", *cells);
}

bool is_same_cell(const OutputColumn& column, const std::string& a, const std::string& b) {
  if (a == b) {
    return true;
  }
  const std::optional<JsonAnswer> first = read_json_answer("[" + cell_json(column.type, a) + "]");
  const std::optional<JsonAnswer> second = read_json_answer("[" + cell_json(column.type, b) + "]");
  return first && second && first->canonical == second->canonical;
}

double closeness(const ColumnRule& rule, std::string_view expected, std::string_view cell) {
  return declared_kind(rule) == ColumnKind::kAmount ? -amount_scores(rule, expected, cell).at("abs_error")
                                                    : token_f1(cell, expected);
}

void add_column_scores(const TableSpec& table, Outcome& outcome) {
  const std::vector<std::string> none(table.outputs.size());
  const std::vector<std::string> expected = cells_of_response(table, outcome.reference).value_or(none);
  const std::optional<std::vector<std::string>> parsed = cells_of_response(table, outcome.text);
  const std::vector<std::string> predicted = parsed.value_or(none);
  for (std::size_t i = 0; i < none.size(); ++i) {
    const OutputColumn& column = table.outputs[i];
    const ColumnRule& rule = table.rule(column.name);
    for (const auto& [name, score] : cell_scores(rule, expected[i], predicted[i])) {
      outcome.scores[fmt::format("{}.{}", column.name, name)] = score;
    }
    if (none.size() > 1 || can_forgive(declared_kind(rule))) {  // else it is the row's match
      outcome.scores[column.name + kLiteralMatch] = parsed && is_same_cell(column, expected[i], predicted[i]) ? 1 : 0;
    }
  }
}

bool has_unreadable_amount(const TableSpec& table, const Outcome& outcome) {
  const auto expected = cells_of_response(table, outcome.reference);
  const auto predicted = cells_of_response(table, outcome.text);
  for (std::size_t i = 0; expected && predicted && i < table.outputs.size(); ++i) {
    const ColumnRule& rule = table.rule(table.outputs[i].name);
    const std::optional<Amount> right = parse_amount((*expected)[i], rule.has_decimal_comma);
    const bool has_digits = (*predicted)[i].find_first_of("0123456789") != std::string::npos;
    if (rule.kind == ColumnKind::kAmount && right && has_digits && !value_in_unit(rule, (*predicted)[i], *right)) {
      return true;
    }
  }
  return false;
}

bool is_column_score(std::string_view name) {
  return std::ranges::any_of(kColumnRatios, [name](const ColumnRatio& ratio) {
    return name.ends_with(ratio.numerator) || (ratio.denominator != nullptr && name.ends_with(ratio.denominator));
  });
}

std::vector<Metric> column_metrics(std::span<const Outcome> outcomes) {
  std::vector<Metric> metrics;
  for (const ColumnRatio& ratio : kColumnRatios) {
    for (const auto& [name, value] : outcomes.front().scores) {
      if (name.ends_with(ratio.denominator != nullptr ? ratio.denominator : ratio.numerator)) {
        metrics.push_back(column_metric(name.substr(0, name.rfind('.')), ratio, outcomes));
      }
    }
  }
  return metrics;
}

double column_metric_weight(std::string_view metric, const Outcome& outcome) {
  for (const ColumnRatio& ratio : kColumnRatios) {
    if (ratio.denominator != nullptr && metric.ends_with(ratio.metric)) {
      return outcome.scores.at(std::string(metric.substr(0, metric.rfind('.'))) + ratio.denominator);
    }
  }
  return 1;
}

std::vector<std::string> judging_column_metrics(const TableSpec& table) {
  std::vector<std::string> names;
  for (const std::string& column : table.output_names()) {
    switch (declared_kind(table.rule(column))) {
      case ColumnKind::kSet: names.insert(names.end(), {column + ".precision", column + ".recall"}); break;
      case ColumnKind::kAmount: names.push_back(column + ".abs_error"); break;
      case ColumnKind::kProse: names.push_back(column + ".token_f1"); break;
      default: names.push_back(column + kLiteralMatch);
    }
  }
  return names;
}

std::string leading_column_metric(const TableSpec& table) {
  const std::vector<std::string> amounts = outputs_declared_as(table, ColumnKind::kAmount);
  const std::vector<std::string> prose = outputs_declared_as(table, ColumnKind::kProse);
  if (amounts.size() + prose.size() < table.outputs.size()) {
    return {};
  }
  return amounts.empty() ? prose.at(0) + ".token_f1" : amounts.front() + ".abs_error";
}

}  // namespace rhea
