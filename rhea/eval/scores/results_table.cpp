// Results as text for a terminal.
#include "rhea/chat/terminal_text.h"
#include "rhea/core/printable.h"
#include "rhea/eval/scores/results.h"
#include "rhea/tokenizers/text/unicode.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

using TableRows = std::vector<std::vector<std::string>>;

std::string aligned(const TableRows& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(row.size());
    std::ranges::transform(row, widths, widths.begin(),
                           [](const std::string& cell, std::size_t width) { return std::max(width, count_characters(cell)); });
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t column = 0; column < row.size(); ++column) {
      const std::size_t padding = column + 1 < row.size() ? widths[column] - count_characters(row[column]) + 1 : 0;
      text += "  " + row[column] + std::string(padding, ' ');
    }
    text += '\n';
  }
  return text;
}

std::string with_error(const std::string& value, double error, bool is_fraction) {
  if (std::isnan(error)) {
    return value;
  }
  return is_fraction ? fmt::format("{} ± {:.1f}", value, 100 * error) : fmt::format("{} ± {:.2g}", value, error);
}

std::string caveat_lines(const ModelResults& model) {
  std::string text;
  if (const auto count = std::ranges::count_if(model.outcomes, &Outcome::is_truncated); count > 0) {
    text += fmt::format("{}: {} examples lost their beginning to fit the context\n", model.name, count);
  }
  if (const auto count = std::ranges::count_if(model.outcomes, &Outcome::is_cut_off); count > 0) {
    text += fmt::format("{}: {} of {} responses were cut off at the length limit (eval.max_new_tokens) and scored as they are\n",
                        model.name, count, model.outcomes.size());
  }
  return text;
}

std::string confusion_lines(const ModelResults& model) {
  TableRows rows = {{"count", "expected", "predicted"}};
  for (const Confusion& confusion : commonest_confusions(model.outcomes, 5)) {
    rows.push_back({std::to_string(confusion.count), confusion.expected, confusion.predicted});
  }
  return rows.size() == 1 ? "" : fmt::format("\ncommonest confusions of {}:\n{}", model.name, aligned(rows));
}

}  // namespace

std::string metric_text(const Metric& metric) {
  const std::string value =
      metric.is_fraction ? fmt::format("{:.1f} %", 100 * metric.value) : fmt::format("{:#.5g}", metric.value);
  return with_error(value, metric.standard_error(), metric.is_fraction);
}

std::string Results::comparison_lines(std::size_t model) const {
  TableRows rows;
  for (std::size_t i = 0; i < models_.front().metrics.size(); ++i) {
    const Metric& metric = models_.front().metrics[i];
    const auto paired = difference(model, i);
    if (!paired) {
      rows.push_back({metric.name, "", "not comparable: the tokens differ"});
      continue;
    }
    const std::string value =
        metric.is_fraction ? fmt::format("{:+.1f} points", 100 * paired->value) : fmt::format("{:+.4g}", paired->value);
    const char* direction = (paired->value > 0) == metric.higher_is_better() ? "better" : "worse";
    const char* verdict = paired->is_within_noise ? "within noise" : direction;
    rows.push_back({metric.name, with_error(value, paired->standard_error, metric.is_fraction),
                    std::isnan(paired->standard_error) ? "one example: no test" : verdict});
  }
  return fmt::format("\n{} minus {}, paired:\n{}", models_[model].name, models_.front().name, aligned(rows));
}

std::string Results::table() const {
  TableRows rows = {{"model"}};
  std::ranges::transform(models_.at(0).metrics, std::back_inserter(rows.front()), &Metric::name);
  std::string comparisons, caveats;
  for (std::size_t i = 0; i < models_.size(); ++i) {
    rows.push_back({models_[i].name});
    std::ranges::transform(models_[i].metrics, std::back_inserter(rows.back()), metric_text);
    comparisons += i > 0 ? comparison_lines(i) : "";
    caveats += caveat_lines(models_[i]);
  }
  const std::int64_t examples = std::ssize(models_.front().outcomes);
  return terminal_text(fmt::format("\n{}: {} example{}, scored as {} (± one standard error)\n{}{}{}{}{}", dataset_,
                                   with_thousands(examples), examples == 1 ? "" : "s", name_of(kind_), aligned(rows), comparisons,
                                   kind_ == TaskKind::kLabels ? confusion_lines(models_.back()) : "", caveats.empty() ? "" : "\n",
                                   caveats));
}

}  // namespace rhea
