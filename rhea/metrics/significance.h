// The tests that decide whether a paired difference is within noise, for evaluation and for reports.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numbers>
#include <numeric>
#include <span>
#include <string_view>
#include <vector>

namespace rhea {

// A standard error below this is 0 but for rounding.
inline constexpr double kNoSpread = 1e-12;

// Equal models may differ by this share of a score, because of their summation order.
inline constexpr double kRelativeRounding = 1e-5;

// With fewer wins and losses, no sign test has p < 0.05.
inline constexpr int kFewestForSignTest = 6;

// Returns the two-sided p-value of so uneven a split of wins and losses under a fair coin.
inline double sign_test(std::int64_t wins, std::int64_t losses) {
  const auto flips = static_cast<double>(wins + losses);
  double log_probability = -flips * std::numbers::ln2, tail = 0;
  for (std::int64_t k = 0; k <= std::min(wins, losses); ++k) {
    tail += std::exp(log_probability);
    log_probability += std::log((flips - static_cast<double>(k)) / static_cast<double>(k + 1));
  }
  return 2 * tail;
}

// Returns the 97.5 % quantile of Student's t, to within 0.01.
inline double t_quantile(std::size_t degrees) {
  constexpr std::array kFirst = {12.706, 4.303, 3.182, 2.776};
  const auto n = static_cast<double>(degrees);
  return degrees <= kFirst.size() ? kFirst.at(degrees - 1) : 1.96 + 2.37 / n + 3.4 / (n * n);
}

inline double standard_error_of_mean(std::span<const double> values) {
  const auto count = static_cast<double>(values.size());
  const double mean = std::reduce(values.begin(), values.end()) / count;
  double squares = 0;
  for (const double each : values) {
    squares += (each - mean) * (each - mean);
  }
  return std::sqrt(squares / (count - 1) / count);
}

// Wrong, right, or 0.5 for a tie.
inline bool is_binary_score(double score) {
  return score == 0 || score == 0.5 || score == 1;
}

// Returns whether p >= 0.05, two-sided: by the exact sign test for binary scores, else by the paired t-test. `differences` has
// one value per example, and `baseline` is the metric's value.
inline bool is_within_noise(std::span<const double> differences, bool is_binary, double baseline) {
  if (is_binary) {
    constexpr double kChanged = 0.25;
    return sign_test(std::ranges::count_if(differences, [](double each) { return each > kChanged; }),
                     std::ranges::count_if(differences, [](double each) { return each < -kChanged; })) >= 0.05;
  }
  if (differences.size() < 2) {
    return true;
  }
  const double standard_error = standard_error_of_mean(differences);
  if (standard_error < kNoSpread && sign_test(std::ssize(differences), 0) >= 0.05) {
    return true;  // the t-test would take equal differences for certain, however few
  }
  const double mean = std::reduce(differences.begin(), differences.end()) / static_cast<double>(differences.size());
  const double rounding = kRelativeRounding * std::abs(baseline);
  return !(std::abs(mean) > rounding + (t_quantile(differences.size() - 1) * standard_error));
}

// A loss is left out: there, one rare example would then count as harm.
inline bool may_have_outliers(std::string_view metric) {
  return metric == "reward" || metric.ends_with(".abs_error");
}

// One wild value of an unbounded score gives t = 1, whatever the other examples show, or inflates the allowance for rounding.
// This repeats the t-test with the largest differences capped and those within an example's own rounding dropped, but only where
// they favor the leader, so that its lead can only shrink. It takes the scores of independent examples, not of clusters.
inline bool is_clear_without_outliers(std::span<const double> before, std::span<const double> after) {
  constexpr double kQuartiles = 3;  // which normal differences hardly ever exceed
  const double sign = std::reduce(after.begin(), after.end()) > std::reduce(before.begin(), before.end()) ? 1 : -1;
  std::vector<double> gains;
  std::vector<double> sizes;
  for (std::size_t i = 0; i < before.size(); ++i) {
    const double gain = sign * (after[i] - before[i]);
    const bool has_changed = std::abs(gain) > kRelativeRounding * std::abs(before[i]);
    gains.push_back(has_changed ? gain : std::min(gain, 0.0));
    if (has_changed) {
      sizes.push_back(std::abs(gain));
    }
  }
  if (std::ssize(sizes) < kFewestForSignTest) {
    return false;
  }
  std::ranges::sort(sizes);
  const double cap = kQuartiles * sizes[3 * (sizes.size() - 1) / 4];
  for (double& gain : gains) {
    gain = std::min(gain, cap);
  }
  return std::reduce(gains.begin(), gains.end()) > 0 && !is_within_noise(gains, /*is_binary=*/false, /*baseline=*/0);
}

}  // namespace rhea
