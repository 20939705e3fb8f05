// The paired test of one metric.
#pragma once

#include "rhea/eval/scores/statistics.h"

namespace rhea {

enum class Trend : std::uint8_t { kUntested, kWithinNoise, kNegligible, kBetter, kWorse };

// Returns "better", "within noise" and so on.
std::string_view name_of(Trend trend);

// The examples behind two metrics. Without outcomes, all weigh the same.
struct PairedExamples {
  std::span<const std::int64_t> inputs = {};  // those of repeated_inputs()
  std::span<const Outcome> before = {};
  std::span<const Outcome> after = {};
  std::size_t tests = 1;  // how many are made on them, any of which would be reported
};

// One metric of two models, on the same examples.
struct MetricChange {
  const Metric* before = nullptr;
  const Metric* after = nullptr;
  PairedExamples examples = {};
  Difference difference = {};
  Trend trend = Trend::kUntested;

  static MetricChange between(const Metric& before, const Metric& after, const PairedExamples& examples = {});

  [[nodiscard]] bool is_significant() const { return trend == Trend::kBetter || trend == Trend::kWorse; }
  // Returns the change with the trend kNegligible, unless it clearly exceeds the tolerance of its metric.
  [[nodiscard]] MetricChange with_tolerance() const;
  // Returns "accuracy is better: 71.0 % instead of 2.0 %".
  [[nodiscard]] std::string text(TaskKind kind) const;
};

using MetricChanges = std::vector<MetricChange>;

MetricChanges with_trend(MetricChanges changes, Trend trend);

// Tells whether one of them is better and another is worse.
bool disagree(const MetricChange& lead, MetricChanges others);

// Returns the share of the outcomes for which `holds` is true.
Metric share_metric(std::string name, std::span<const Outcome> outcomes, const std::function<bool(const Outcome&)>& holds);

}  // namespace rhea
