// Which measures judge a model, and what they say together.
//
// The primary metric leads, but does not decide alone. The main metric of the responses, each column of a table, repetition,
// cut-offs and the loss can each contradict it. A score that rests on a guessed kind of column judges nothing.
#pragma once

#include "rhea/eval/scores/results.h"

namespace rhea {

enum class Trend : std::uint8_t { kUntested, kWithinNoise, kBetter, kWorse };

// Returns "better", "within noise" and so on.
std::string_view name_of(Trend trend);

// One metric of two models, on the same examples.
struct MetricChange {
  const Metric* before = nullptr;
  const Metric* after = nullptr;
  Difference difference = {};
  Trend trend = Trend::kUntested;

  static MetricChange between(const Metric& before, const Metric& after);
  [[nodiscard]] bool is_significant() const { return trend == Trend::kBetter || trend == Trend::kWorse; }
  // Returns "accuracy is better (71.0 % against 2.0 %)".
  [[nodiscard]] std::string text() const;
};

// Tells whether the metric means the same for both. One per token does not if their tokens differ.
bool is_comparable(std::string_view metric, const ModelResults& a, const ModelResults& b);

// Returns the first metric that compares generated responses with their references; null if there is none.
const Metric* response_metric(const ModelResults& model, TaskKind kind);

}  // namespace rhea
