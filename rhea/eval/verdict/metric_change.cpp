#include "rhea/eval/verdict/metric_change.h"

#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/metric_traits.h"
#include "rhea/eval/scores/statistics.h"
#include "rhea/metrics/clusters.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

// A perplexity is tested by its logarithm.
Metric as_ratio(Metric metric) {
  if (metric.name.ends_with("perplexity")) {
    std::ranges::for_each(metric.deviations, [&metric](double& deviation) { deviation /= metric.value; });
    metric.value = std::log(metric.value);
  }
  return metric;
}

RatioScore ratio_score(const Metric& metric, std::span<const Outcome> outcomes, std::size_t inputs) {
  const auto weight = traits_of(metric.name).weight;
  RatioScore score{.value = metric.value, .deviations = metric.deviations, .denominators = {}};
  for (const Outcome& outcome : outcomes) {
    score.denominators.push_back(weight != nullptr ? weight(outcome) : column_metric_weight(metric.name, outcome));
  }
  if (std::ranges::count(score.denominators, 0) == std::ssize(outcomes)) {
    score.denominators.assign(std::max(inputs, metric.deviations.size()), 1);
  }
  return score;
}

bool is_change_within_noise(const Metric& before, const Metric& after, const PairedExamples& examples) {
  const auto& [inputs, of_before, of_after, tests] = examples;
  return is_within_noise(ratio_score(as_ratio(before), of_before, inputs.size()),
                         ratio_score(as_ratio(after), of_after, inputs.size()), inputs, tests) ||
         (after.name == "macro_f1" && is_macro_f1_within_noise(of_before, of_after));
}

}  // namespace

std::string_view name_of(Trend trend) {
  constexpr std::array kNames = {"not tested", "within noise", "about the same", "better", "worse"};
  return kNames.at(static_cast<std::size_t>(trend));
}

MetricChange MetricChange::between(const Metric& before, const Metric& after, const PairedExamples& examples) {
  MetricChange change{&before, &after, examples,
                      paired_difference(before, after, is_change_within_noise(before, after, examples))};
  if (!std::isfinite(change.difference.standard_error)) {
    change.trend = Trend::kUntested;
  } else if (change.difference.is_within_noise) {
    change.trend = Trend::kWithinNoise;
  } else {
    change.trend = (change.difference.value > 0) == after.higher_is_better() ? Trend::kBetter : Trend::kWorse;
  }
  return change;
}

MetricChange MetricChange::with_tolerance() const {
  Metric tolerated = *before;
  tolerated.value += std::copysign(traits_of(after->name).tolerance.around(before->value), difference.value);
  MetricChange change = *this;
  if (is_significant() && between(tolerated, *after, examples).trend != trend) {
    change.trend = Trend::kNegligible;
  }
  return change;
}

std::string MetricChange::text(TaskKind kind) const {
  return fmt::format("{} is {}: {} instead of {}", traits_of(after->name, kind).label, name_of(trend), number_text(*after),
                     number_text(*before));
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
  Metric metric = ratio_metric(std::move(name), outcomes, holds);
  metric.is_fraction = true;
  metric.is_binary = true;
  return metric;
}

}  // namespace rhea
