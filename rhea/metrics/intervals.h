// 95 % confidence intervals for scores from 0 to 1, for evaluation and for reports. They need only what every release has stored.
#pragma once

#include <cstdint>
#include <optional>

namespace rhea {

struct Interval {
  double low = 0;
  double high = 0;
};

struct SampleMean {
  double value = 0;
  double standard_error = 0;  // NaN for one example
  std::int64_t examples = 0;
};

// Returns how many examples scored 1, if all scored 0 or 1: no other scores from 0 to 1 reach their variance.
std::optional<std::int64_t> count_of_ones(const SampleMean& mean);

Interval wilson_interval(double successes, double trials);

// Returns Wilson's interval for scores of 0 and 1, and Agresti and Coull's for partial scores.
Interval proportion_interval(const SampleMean& mean);

// Returns the interval of a paired difference of two proportions: Bonett and Price's if both are counts or if the examples all
// differ alike, else Student's. It is widened to 0 where the exact test finds only noise, as it may on a handful of examples.
Interval difference_interval(const SampleMean& difference, bool of_counts, bool is_noise);

}  // namespace rhea
