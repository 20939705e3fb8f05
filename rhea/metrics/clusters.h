// Examples with the same input are one piece of evidence. A score still counts each row, but its uncertainty is that of a cluster
// sample. `inputs` gives each example's cluster, numbered from 0.
#pragma once

#include "rhea/metrics/intervals.h"

#include <span>
#include <vector>

namespace rhea {

// Returns one deviation per cluster, scaled so that their standard error is the cluster-robust one.
std::vector<double> cluster_deviations(std::span<const double> deviations, std::span<const std::int64_t> inputs);

// Returns Kish's effective sample size: how many independent examples would say as much.
double effective_examples(std::span<const std::int64_t> inputs);

// Returns Wilson's interval for that size.
Interval cluster_interval(double proportion, std::span<const std::int64_t> inputs);

// A score that is a ratio of two sums over the examples, such as a loss per token. A mean has a denominator of 1 for each.
struct RatioScore {
  double value = 0;
  std::span<const double> deviations;  // one per cluster, or without `inputs` per example
  std::vector<double> denominators;    // of each example
};

// Makes the sign-flip test on what each cluster has beyond the score of both models together. A cluster that has not changed then
// counts for neither, however much the others move the score.
bool is_within_noise(const RatioScore& before, const RatioScore& after, std::span<const std::int64_t> inputs,
                     std::size_t tests = 1);

}  // namespace rhea
