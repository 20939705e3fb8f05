// A metric that is a ratio of two sums over the examples.
#pragma once

#include "rhea/eval/scores/statistics.h"

#include <functional>

namespace rhea {

using PerOutcome = std::function<double(const Outcome&)>;

Metric ratio_metric(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                    const PerOutcome& denominator);

// Is 0 where the denominator is, as in scikit-learn.
Metric ratio_or_zero(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                     const PerOutcome& denominator);

}  // namespace rhea
