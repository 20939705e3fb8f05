// The one verdict of a comparison, which the terminal, results.json, the report and Python all show.
#pragma once

#include "rhea/eval/verdict/baseline_checks.h"
#include "rhea/eval/verdict/finding.h"

namespace rhea {

enum class Standing : std::uint8_t {
  kBetter,    // the main score is better, and there is neither harm nor doubt
  kUnproven,  // it is better, with a doubt
  kUnclear,   // it is within noise, and there is no harm
  kMixed,     // there are a gain and harm
  kWorse,
  kScored  // there is only one model, or only training data
};

std::string_view name_of(Standing standing);

// Refers to its scoreboard's metrics.
struct Verdict {
  std::size_t model = 0;
  std::size_t other = 0;  // its base, or the second of several models
  MetricChange main = {};
  std::vector<BaselineCheck> baselines = {};
  std::vector<Finding> findings = {};  // the worst first
  Standing standing = Standing::kScored;

  [[nodiscard]] bool has(FindingLevel level) const;
  // Returns the strongest baseline of the main score; null if it has none.
  [[nodiscard]] const BaselineCheck* best_baseline() const;
};

Verdict verdict_of(const Scoreboard& board);

}  // namespace rhea
