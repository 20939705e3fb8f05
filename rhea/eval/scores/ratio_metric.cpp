#include "rhea/eval/scores/ratio_metric.h"

#include <algorithm>

namespace rhea {

Metric ratio_metric(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                    const PerOutcome& denominator) {
  double above = 0;
  double below = 0;
  for (const Outcome& outcome : outcomes) {
    above += numerator(outcome);
    below += denominator(outcome);
  }
  Metric metric{.name = std::move(name), .value = above / below};
  for (const Outcome& outcome : outcomes) {
    metric.deviations.push_back((numerator(outcome) - (metric.value * denominator(outcome))) *
                                static_cast<double>(outcomes.size()) / below);
  }
  return metric;
}

Metric ratio_or_zero(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                     const PerOutcome& denominator) {
  const PerOutcome one = [](const Outcome& /*outcome*/) { return 1.0; };
  return ratio_metric(std::move(name), outcomes, numerator, std::ranges::none_of(outcomes, denominator) ? one : denominator);
}

}  // namespace rhea
