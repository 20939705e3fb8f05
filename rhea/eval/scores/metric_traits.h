// What the built-in metrics measure, which way they point, and how they are worded.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include "rhea/eval/scores/run_task.h"

namespace rhea {

enum class MetricBasis : std::uint8_t {
  kResponses,
  kSpelling,    // of the responses
  kLikelihood,  // of given texts
  kTokenLoss    // of the references, which depends on the tokenizer
};

// A change must exceed both to matter, unless it is one of the main score.
struct Tolerance {
  double absolute = 0;
  double relative = 0.02;

  [[nodiscard]] double around(double value) const { return std::max(absolute, relative * std::abs(value)); }
};

struct MetricTraits {
  std::string label = {};  // in plain words
  MetricBasis basis = MetricBasis::kResponses;
  std::optional<bool> higher_is_better = {};
  Tolerance tolerance = {};
  bool is_in_percent = false;
  bool grades_responses = false;               // against their references, so that it can be the main metric
  double (*weight)(const Outcome&) = nullptr;  // of an example in a ratio; null: as column_metric_weight() says
};

// Any other metric, such as a recipe's own, is of the responses and goes by its name.
MetricTraits traits_of(std::string_view metric, TaskKind kind = TaskKind::kGeneration);

}  // namespace rhea
