#include "rhea/eval/verdict/metric_change.h"

#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/ratio_metric.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/metrics/significance.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

bool counts_towards(std::string_view metric, const Outcome& outcome) {
  if (metric == "field_precision" || metric == "argument_precision") {
    return count_fields(outcome).predicted > 0;
  }
  if (metric == "field_recall" || metric == "argument_recall") {
    return count_fields(outcome).expected > 0;
  }
  return !column_metric_skips(metric, outcome);
}

std::int64_t examples_behind(const ModelResults& model, std::size_t metric) {
  const std::string_view name = model.metrics.at(metric).name;
  return std::ranges::count_if(model.outcomes, [name](const Outcome& outcome) { return counts_towards(name, outcome); });
}

// The t-test would take a ratio without a spread for certain: one over a few examples, or the perfect precision of a model that
// seldom answers.
bool rests_on_few_examples(const ModelResults& model, const ModelResults& other, std::size_t metric) {
  const std::int64_t count = examples_behind(model, metric);
  if (count == 0 || count == std::ssize(model.outcomes)) {
    return false;
  }
  const Interval of_perfect = wilson_interval(static_cast<double>(count), static_cast<double>(count));
  const bool may_be_luck = model.metrics[metric].value == 1 && other.metrics.at(metric).value > of_perfect.low;
  return count < kFewestForSignTest || (may_be_luck && 2 * count <= examples_behind(other, metric));
}

std::vector<double> counted_scores(const ModelResults& model, const std::string& metric) {
  std::vector<double> scores;
  for (const Outcome& outcome : model.outcomes) {
    if (const auto score = outcome.scores.find(metric); score != outcome.scores.end() && counts_towards(metric, outcome)) {
      scores.push_back(score->second);
    }
  }
  return scores;
}

bool is_hidden_by_outliers(const ModelResults& before, const ModelResults& after, const MetricChange& change) {
  const std::string& name = change.after->name;
  const bool has_clusters = change.after->deviations.size() != after.outcomes.size();
  if (!may_have_outliers(name) || has_clusters || (change.before->is_binary && change.after->is_binary)) {
    return false;
  }
  const std::vector<double> first = counted_scores(before, name);
  const std::vector<double> second = counted_scores(after, name);
  return first.size() == second.size() && is_clear_without_outliers(first, second);
}

Trend trend_of_clear_change(const MetricChange& change) {
  return (change.difference.value > 0) == change.after->higher_is_better() ? Trend::kBetter : Trend::kWorse;
}

}  // namespace

std::string_view name_of(Trend trend) {
  constexpr std::array kNames = {"not tested", "within noise", "better", "worse"};
  return kNames.at(static_cast<std::size_t>(trend));
}

MetricChange MetricChange::between(const Metric& before, const Metric& after) {
  MetricChange change{.before = &before, .after = &after, .difference = paired_difference(before, after)};
  if (!std::isfinite(change.difference.standard_error)) {
    change.trend = Trend::kUntested;
  } else if (change.difference.is_within_noise) {
    change.trend = Trend::kWithinNoise;
  } else {
    change.trend = trend_of_clear_change(change);
  }
  return change;
}

MetricChange MetricChange::between(const ModelResults& before, const ModelResults& after, std::size_t metric) {
  MetricChange change = between(before.metrics.at(metric), after.metrics.at(metric));
  if (change.trend == Trend::kWithinNoise && is_hidden_by_outliers(before, after, change)) {
    change.trend = trend_of_clear_change(change);
    change.difference.is_within_noise = false;
  }
  if (!change.is_significant()) {
    return change;
  }
  if (rests_on_few_examples(before, after, metric) || rests_on_few_examples(after, before, metric) ||
      (change.after->name == "macro_f1" && is_macro_f1_within_noise(before.outcomes, after.outcomes))) {
    change.trend = Trend::kWithinNoise;
    change.difference.is_within_noise = true;
    if (std::optional<Interval>& interval = change.difference.interval) {
      interval = Interval{.low = std::min(interval->low, 0.0), .high = std::max(interval->high, 0.0)};
    }
  }
  return change;
}

std::string MetricChange::text() const {
  return fmt::format("{} is {} ({} against {}{})", after->name, name_of(trend), number_text(*after), number_text(*before),
                     remark());
}

MetricChanges with_trend(MetricChanges changes, Trend trend) {
  std::erase_if(changes, [trend](const MetricChange& change) { return change.trend != trend; });
  return changes;
}

bool disagree(const MetricChange& lead, MetricChanges others) {
  others.push_back(lead);
  return !with_trend(others, Trend::kBetter).empty() && !with_trend(others, Trend::kWorse).empty();
}

Metric share_metric(std::string name, std::span<const Outcome> outcomes, const std::function<bool(const Outcome&)>& holds) {
  Metric metric = ratio_metric(std::move(name), outcomes, holds, [](const Outcome& /*outcome*/) { return 1.0; });
  metric.is_fraction = true;
  metric.is_binary = true;
  return metric;
}

}  // namespace rhea
