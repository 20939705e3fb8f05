// The test that decides whether a paired difference is within noise, for evaluation and for reports.
#pragma once

#include <cstddef>
#include <span>

namespace rhea {

// A standard error below this is 0 but for rounding.
inline constexpr double kNoSpread = 1e-12;
// With fewer changed examples, no difference has p < 0.05.
inline constexpr int kFewestForSignTest = 6;

// Returns the 97.5 % quantile of Student's t, to within 0.01.
double t_quantile(std::size_t degrees);

double standard_error_of_mean(std::span<const double> values);

// Wrong, right, or 0.5 for a tie.
inline bool is_binary_score(double score) {
  return score == 0 || score == 0.5 || score == 1;
}

// Returns whether p >= 0.05 in the two-sided sign-flip test (Fisher's randomization test): how often the differences would add up
// to as much if each had a random sign. The spans have two models' scores of the same examples, or of the same clusters. For
// right and wrong answers, this is the exact sign test. One wild value neither makes nor hides a difference.
// As one of several `tests`, it gets its share of that 0.05 (Bonferroni's correction).
bool is_within_noise(std::span<const double> before, std::span<const double> after, std::size_t tests = 1);

}  // namespace rhea
