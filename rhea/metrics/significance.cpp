#include "rhea/metrics/significance.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <numbers>
#include <numeric>
#include <random>
#include <vector>

namespace rhea {
namespace {

constexpr double kSignificance = 0.05;
constexpr double kAbsoluteRounding = 1e-9;
constexpr double kRelativeRounding = 1e-5;  // by which equal models may differ, because of their summation order

// Returns the probability of so uneven a split under a fair coin.
double p_of_equal_sizes(std::int64_t wins, std::int64_t losses) {
  const auto flips = static_cast<double>(wins + losses);
  double log_probability = -flips * std::numbers::ln2;
  double tail = 0;
  for (std::int64_t k = 0; k <= std::min(wins, losses); ++k) {
    tail += std::exp(log_probability);
    log_probability += std::log((flips - static_cast<double>(k)) / static_cast<double>(k + 1));
  }
  return 2 * tail;
}

double sum_with_random_signs(const std::vector<double>& sizes, std::mt19937_64& random) {
  constexpr std::size_t kBits = 64;
  const double* size = sizes.data();
  double sum = 0;
  std::uint64_t signs = 0;
  for (std::size_t i = 0, count = sizes.size(); i < count; ++i) {
    signs = i % kBits == 0 ? random() : signs >> 1;
    sum += (static_cast<double>(signs & 1) - 0.5) * size[i];
  }
  return 2 * sum;
}

bool is_reached_by_chance(const std::vector<double>& sizes, double sum, double level) {
  constexpr int kDraws = 10'000;
  const double squares = std::inner_product(sizes.begin(), sizes.end(), sizes.begin(), 0.0);
  if (2 * std::exp(-sum * sum / (2 * squares)) < level) {
    return false;  // Hoeffding's bound spares the draws
  }
  std::mt19937_64 random(sizes.size());
  int reached = 0;
  for (int draw = 0; draw < kDraws && reached < level * kDraws; ++draw) {
    reached += std::abs(sum_with_random_signs(sizes, random)) >= std::abs(sum) - (kNoSpread * sizes.back()) ? 1 : 0;
  }
  return reached >= level * kDraws;
}

}  // namespace

double t_quantile(std::size_t degrees) {
  constexpr std::array kFirst = {12.706, 4.303, 3.182, 2.776};
  const auto n = static_cast<double>(degrees);
  return degrees <= kFirst.size() ? kFirst.at(degrees - 1) : 1.96 + (2.37 / n) + (3.4 / (n * n));
}

double standard_error_of_mean(std::span<const double> values) {
  const auto count = static_cast<double>(values.size());
  const double mean = std::reduce(values.begin(), values.end()) / count;
  double squares = 0;
  for (const double each : values) {
    squares += (each - mean) * (each - mean);
  }
  return std::sqrt(squares / (count - 1) / count);
}

bool is_within_noise(std::span<const double> before, std::span<const double> after, std::size_t tests) {
  const double level = kSignificance / static_cast<double>(tests);
  std::vector<double> sizes;
  double sum = 0;
  std::int64_t wins = 0;
  for (std::size_t i = 0; i < before.size(); ++i) {
    const double difference = after[i] - before[i];
    if (std::abs(difference) > kAbsoluteRounding + (kRelativeRounding * std::abs(before[i]))) {
      sizes.push_back(std::abs(difference));
      sum += difference;
      wins += difference > 0 ? 1 : 0;
    }
  }
  if (std::ssize(sizes) < kFewestForSignTest || !std::isfinite(sum)) {
    return true;
  }
  std::ranges::sort(sizes);  // so that the order of the examples does not matter
  if (sizes.back() - sizes.front() < kAbsoluteRounding) {
    return p_of_equal_sizes(wins, std::ssize(sizes) - wins) >= level;
  }
  return is_reached_by_chance(sizes, sum, level);
}

}  // namespace rhea
