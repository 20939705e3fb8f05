// The paired test of one metric.
#pragma once

#include "rhea/eval/scores/statistics.h"

namespace rhea {

struct ModelResults;

enum class Trend : std::uint8_t { kUntested, kWithinNoise, kBetter, kWorse };

// Returns "better", "within noise" and so on.
std::string_view name_of(Trend trend);

// One metric of two models, on the same examples.
struct MetricChange {
  const Metric* before = nullptr;
  const Metric* after = nullptr;
  Difference difference = {};
  Trend trend = Trend::kUntested;
  std::shared_ptr<const ModelResults> tied = {};  // owns `before`, if that counts some examples as ties

  static MetricChange between(const Metric& before, const Metric& after);
  // Does the same for the models' metric at this place, and also sees when a few examples decide or hide it.
  static MetricChange between(const ModelResults& before, const ModelResults& after, std::size_t metric);
  [[nodiscard]] bool is_significant() const { return trend == Trend::kBetter || trend == Trend::kWorse; }
  // Returns "accuracy is better (71.0 % against 2.0 %)".
  [[nodiscard]] std::string text() const;
  // Returns the words that follow the score `before`. With ties, that is no model's own.
  [[nodiscard]] std::string_view remark() const { return tied != nullptr ? ", with missing replies as ties" : ""; }
};

using MetricChanges = std::vector<MetricChange>;

MetricChanges with_trend(MetricChanges changes, Trend trend);

// Tells whether one of them is better and another is worse.
bool disagree(const MetricChange& lead, MetricChanges others);

// Returns the share of the outcomes for which `holds` is true.
Metric share_metric(std::string name, std::span<const Outcome> outcomes, const std::function<bool(const Outcome&)>& holds);

}  // namespace rhea
