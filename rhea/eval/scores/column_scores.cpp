#include "rhea/eval/scores/column_scores.h"

#include "rhea/data/table/table_example.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/eval/scores/ratio_metric.h"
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
  const char* denominator;
  bool is_fraction;
};

constexpr auto kColumnRatios = std::to_array<ColumnRatio>({
    {.metric = ".abs_error", .numerator = ".abs_error", .denominator = ".has_amount", .is_fraction = false},
    {.metric = ".constant_error", .numerator = ".constant_error", .denominator = ".has_amount", .is_fraction = false},
    {.metric = ".precision", .numerator = ".labels_right", .denominator = ".labels_predicted", .is_fraction = true},
    {.metric = ".recall", .numerator = ".labels_right", .denominator = ".labels_expected", .is_fraction = true},
    {.metric = ".token_f1", .numerator = ".token_f1", .denominator = ".has_prose", .is_fraction = true},
});

using CellScores = std::map<std::string, double>;

CellScores amount_scores(const ColumnRule& rule, std::string_view expected, std::string_view predicted) {
  const std::optional<Amount> right = parse_amount(expected, rule.has_decimal_comma);
  if (!right) {
    return {{"has_amount", 0}, {"abs_error", 0}, {"constant_error", 0}};
  }
  const std::optional<Amount> given = parse_amount(predicted, rule.has_decimal_comma);
  const double value = given && given->unit == right->unit ? given->value : 0;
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

std::string comparable_cell(const ColumnRule& rule, std::string_view cell) {
  if (rule.kind == ColumnKind::kSet) {
    return fmt::to_string(fmt::join(labels_of_cell(comparable_text(cell), rule.separator), ", "));
  }
  const std::optional<Amount> amount =
      rule.kind == ColumnKind::kAmount ? parse_amount(cell, rule.has_decimal_comma) : std::nullopt;
  return amount ? fmt::format("{}{}", amount->value, amount->unit) : std::string(cell);
}

}  // namespace

std::string comparable_row(const TableSpec& table, const std::string& response) {
  auto cells = cells_of_response(table, response);
  if (!cells || table.outputs_of_kind(ColumnKind::kProse).size() == table.outputs.size()) {
    return response;
  }
  for (std::size_t i = 0; i < cells->size(); ++i) {
    const ColumnRule& rule = table.rule(table.outputs[i].name);
    (*cells)[i] = rule.kind == ColumnKind::kProse ? "" : comparable_cell(rule, (*cells)[i]);
  }
  return table_response(table, "", *cells);
}

void add_column_scores(const TableSpec& table, Outcome& outcome) {
  const std::vector<std::string> none(table.outputs.size());
  const std::vector<std::string> expected = cells_of_response(table, outcome.reference).value_or(none);
  const std::vector<std::string> predicted = cells_of_response(table, outcome.text).value_or(none);
  for (std::size_t i = 0; i < none.size(); ++i) {
    const std::string& column = table.outputs[i].name;
    for (const auto& [name, score] : cell_scores(table.rule(column), expected[i], predicted[i])) {
      outcome.scores[fmt::format("{}.{}", column, name)] = score;
    }
  }
}

bool is_column_score(std::string_view name) {
  return std::ranges::any_of(kColumnRatios, [name](const ColumnRatio& ratio) {
    return name.ends_with(ratio.numerator) || name.ends_with(ratio.denominator);
  });
}

std::vector<Metric> column_metrics(std::span<const Outcome> outcomes) {
  std::vector<Metric> metrics;
  const auto score = [](const std::string& name) -> PerOutcome {
    return [name](const Outcome& outcome) { return outcome.scores.at(name); };
  };
  for (const ColumnRatio& ratio : kColumnRatios) {
    for (const auto& [name, value] : outcomes.front().scores) {
      if (name.ends_with(ratio.denominator)) {
        const std::string column = name.substr(0, name.rfind('.'));
        metrics.push_back(ratio_or_zero(column + ratio.metric, outcomes, score(column + ratio.numerator), score(name)));
        metrics.back().is_fraction = ratio.is_fraction;
      }
    }
  }
  return metrics;
}

bool leads_with_column_metric(const TableSpec& table) {
  return table.outputs_of_kind(ColumnKind::kAmount).size() + table.outputs_of_kind(ColumnKind::kProse).size() ==
         table.outputs.size();
}

}  // namespace rhea
