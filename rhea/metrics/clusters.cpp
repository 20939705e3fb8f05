#include "rhea/metrics/clusters.h"

#include "rhea/metrics/significance.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <numeric>

namespace rhea {

std::vector<double> cluster_deviations(std::span<const double> deviations, std::span<const std::int64_t> inputs) {
  std::vector<double> sums(std::ranges::max(inputs) + 1);
  for (std::size_t i = 0; i < deviations.size(); ++i) {
    sums[inputs[i]] += deviations[i] * static_cast<double>(sums.size()) / static_cast<double>(deviations.size());
  }
  return sums;
}

double effective_examples(std::span<const std::int64_t> inputs) {
  std::map<std::int64_t, double> sizes;
  for (const std::int64_t input : inputs) {
    ++sizes[input];
  }
  double squares = 0;
  for (const auto& [input, size] : sizes) {
    squares += size * size;
  }
  return static_cast<double>(inputs.size()) * static_cast<double>(inputs.size()) / squares;
}

Interval cluster_interval(double proportion, std::span<const std::int64_t> inputs) {
  const double examples = effective_examples(inputs);
  return wilson_interval(proportion * examples, examples);
}

bool are_clusters_within_noise(std::span<const double> differences) {
  constexpr double kChiSquare = 3.8415;
  constexpr double kRounding = 1e-9;
  const auto changed = std::ranges::count_if(differences, [](double difference) { return std::abs(difference) > kRounding; });
  const double sum = std::reduce(differences.begin(), differences.end());
  return changed < kFewestForSignTest ||
         sum * sum < kChiSquare * std::inner_product(differences.begin(), differences.end(), differences.begin(), 0.0);
}

}  // namespace rhea
