#include "rhea/metrics/intervals.h"

#include "rhea/metrics/significance.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

constexpr double kNormalQuantile = 1.959963984540054;  // 97.5 %

double sum_of_squares(const SampleMean& mean) {
  const auto n = static_cast<double>(mean.examples);
  const double variance = mean.examples > 1 ? n * mean.standard_error * mean.standard_error : 0;
  return ((n - 1) * variance) + (n * mean.value * mean.value);
}

// Returns the normal interval after adding `weight` examples at each end of the range from `least` to 1. Unlike the plain one,
// it has a width when all examples score alike.
Interval adjusted_interval(const SampleMean& mean, double least, double weight) {
  const double n = static_cast<double>(mean.examples) + (2 * weight);
  const double center = ((static_cast<double>(mean.examples) * mean.value) + (weight * (least + 1))) / n;
  const double squares = sum_of_squares(mean) + (weight * ((least * least) + 1));
  const double half = kNormalQuantile * std::sqrt(((squares / n) - (center * center)) / n);
  return {.low = std::max(least, std::min(center - half, mean.value)),
          .high = std::min(1.0, std::max(center + half, mean.value))};
}

Interval student_interval(const SampleMean& difference) {
  const double half = t_quantile(difference.examples - 1) * difference.standard_error;
  return {.low = std::max(-1.0, difference.value - half), .high = std::min(1.0, difference.value + half)};
}

}  // namespace

std::optional<std::int64_t> count_of_ones(const SampleMean& mean) {
  constexpr double kRounding = 1e-6;
  const double sum = static_cast<double>(mean.examples) * mean.value;
  const bool is_count = mean.examples > 0 && mean.value >= 0 && mean.value <= 1 && std::abs(sum - std::round(sum)) < kRounding &&
                        std::abs(sum_of_squares(mean) - sum) < kRounding * (1 + sum);
  return is_count ? std::optional<std::int64_t>(std::llround(sum)) : std::nullopt;
}

Interval wilson_interval(double successes, double trials) {
  constexpr double kSquare = kNormalQuantile * kNormalQuantile;
  const double center = (successes + (kSquare / 2)) / (trials + kSquare);
  const double half =
      kNormalQuantile * std::sqrt((successes * (trials - successes) / trials) + (kSquare / 4)) / (trials + kSquare);
  return {.low = successes == 0 ? 0 : center - half, .high = successes == trials ? 1 : center + half};
}

Interval proportion_interval(const SampleMean& mean) {
  if (const std::optional<std::int64_t> ones = count_of_ones(mean)) {
    return wilson_interval(static_cast<double>(*ones), static_cast<double>(mean.examples));
  }
  return adjusted_interval(mean, 0, kNormalQuantile * kNormalQuantile / 2);
}

Interval difference_interval(const SampleMean& difference, bool of_counts, bool is_noise) {
  const bool has_spread = difference.examples > 1 && difference.standard_error >= kNoSpread;
  Interval interval = has_spread && !of_counts ? student_interval(difference) : adjusted_interval(difference, -1, 1);
  if (is_noise) {
    interval = {.low = std::min(interval.low, 0.0), .high = std::max(interval.high, 0.0)};
  }
  return interval;
}

}  // namespace rhea
