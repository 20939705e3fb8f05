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

bool is_within_noise(const RatioScore& before, const RatioScore& after, std::span<const std::int64_t> inputs, std::size_t tests) {
  const auto mean_denominator = [](const RatioScore& score) {
    return std::reduce(score.denominators.begin(), score.denominators.end()) / static_cast<double>(score.denominators.size());
  };
  const auto by_cluster = [inputs](const RatioScore& score) {
    return inputs.empty() ? score.denominators : cluster_deviations(score.denominators, inputs);
  };
  const double mean_before = mean_denominator(before);
  const double mean_after = mean_denominator(after);
  const double pooled = ((before.value * mean_before) + (after.value * mean_after)) / (mean_before + mean_after);
  const std::vector<double> sizes_before = by_cluster(before);
  const std::vector<double> sizes_after = by_cluster(after);
  std::vector<double> first;
  std::vector<double> second;
  for (std::size_t i = 0; i < sizes_before.size(); ++i) {
    first.push_back((before.deviations[i] * mean_before) + (before.value * sizes_before[i]));
    second.push_back((after.deviations[i] * mean_after) + (after.value * sizes_after[i]) -
                     (pooled * (sizes_after[i] - sizes_before[i])));
  }
  return is_within_noise(first, second, tests);
}

}  // namespace rhea
