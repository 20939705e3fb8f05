#include "rhea/eval/verdict/metric_change.h"

#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/ratio_metric.h"

#include <fmt/format.h>

#include <array>
#include <cmath>

namespace rhea {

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
    change.trend = (change.difference.value > 0) == after.higher_is_better() ? Trend::kBetter : Trend::kWorse;
  }
  return change;
}

std::string MetricChange::text() const {
  return fmt::format("{} is {} ({} against {})", after->name, name_of(trend), number_text(*after), number_text(*before));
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
