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

// Tests the paired differences of clusters by flipping their signs, in the normal approximation. The sign test would ignore their
// weights, and the t-test trusts a few clusters too much.
bool are_clusters_within_noise(std::span<const double> differences);

}  // namespace rhea
