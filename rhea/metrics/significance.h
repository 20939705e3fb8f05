// The tests that decide whether a paired difference is within noise, for evaluation and for reports.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numbers>

namespace rhea {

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

}  // namespace rhea
