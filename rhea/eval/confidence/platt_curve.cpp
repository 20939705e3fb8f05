#include "rhea/eval/confidence/platt_curve.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <vector>

namespace rhea {
namespace {

// Log-probabilities in fp32 resolve no more than this upper limit.
double bounded_logit(double probability) {
  const double bounded = std::clamp(probability, 1e-12, 1 - 1e-6);
  return std::log(bounded / (1 - bounded));
}

double platt_value(const PlattCurve& curve, double logit) {
  return 1 / (1 + std::exp(-((curve.slope * logit) + curve.intercept)));
}

// Returns the zero of an increasing function, or the nearer bound.
double bisect(double low, double high, const std::function<double(double)>& increasing) {
  constexpr double kTolerance = 1e-5;
  while (high - low > kTolerance) {
    const double middle = (low + high) / 2;
    if (increasing(middle) > 0) {
      high = middle;
    } else {
      low = middle;
    }
  }
  return (low + high) / 2;
}

struct WeightedTarget {
  double logit = 0;
  double target = 0;
  double weight = 1;
};

// Platt's (1999) targets keep a few examples from promising certainty.
std::vector<WeightedTarget> smoothed_targets(std::span<const PlattSample> samples) {
  const auto right = static_cast<double>(std::ranges::count_if(samples, &PlattSample::is_right));
  const double wrong = static_cast<double>(samples.size()) - right;
  std::vector<WeightedTarget> targets;
  for (const PlattSample& sample : samples) {
    targets.push_back(
        {.logit = bounded_logit(sample.raw), .target = sample.is_right ? (right + 1) / (right + 2) : 1 / (wrong + 2)});
  }
  return targets;
}

// A sample pulls at the slope in proportion to its logit. The weights ignore whether it is right, and their mean stays 1.
void limit_leverage(std::span<WeightedTarget> targets) {
  constexpr double kLargestFullLogit = 4;  // raw values from 0.02 to 0.98
  double sum = 0;
  for (WeightedTarget& each : targets) {
    each.weight = std::pow(kLargestFullLogit / std::max(std::abs(each.logit), kLargestFullLogit), 2);
    sum += each.weight;
  }
  for (WeightedTarget& each : targets) {
    each.weight *= static_cast<double>(targets.size()) / sum;
  }
}

// The prior is normal around the identity. The intercept's is narrow with Huber's tails, which allow a large shift.
PlattCurve prior_gradient(const PlattCurve& curve) {
  constexpr double kSlopeVariance = 0.25;
  constexpr double kNarrowVariance = 0.1;
  constexpr double kLargestPull = 1.5;  // in samples
  const double huber = std::clamp(curve.intercept / kNarrowVariance, -kLargestPull, kLargestPull);
  return {.slope = (curve.slope - 1) / kSlopeVariance, .intercept = huber};
}

}  // namespace

// Minimizes the cross entropy under the prior. That is convex, so bisection finds each slope's best intercept, and the best
// slope.
PlattCurve fit_platt_curve(std::span<const PlattSample> samples) {
  constexpr double kLargestParameter = 20;
  constexpr double kLeastSlope = 0.25;
  std::vector<WeightedTarget> targets = smoothed_targets(samples);
  limit_leverage(targets);
  const auto gradient = [&](const PlattCurve& curve) {
    PlattCurve sum = prior_gradient(curve);
    for (const auto& [logit, target, weight] : targets) {
      const double residual = weight * (platt_value(curve, logit) - target);
      sum.slope += residual * logit;
      sum.intercept += residual;
    }
    return sum;
  };
  const auto best_with = [&](double slope) {
    const auto derivative = [&](double intercept) { return gradient({.slope = slope, .intercept = intercept}).intercept; };
    return PlattCurve{.slope = slope, .intercept = bisect(-kLargestParameter, kLargestParameter, derivative)};
  };
  const auto derivative = [&](double slope) { return gradient(best_with(slope)).slope; };
  const PlattCurve best = best_with(bisect(kLeastSlope, kLargestParameter, derivative));
  const auto rounded = [](double value) { return static_cast<double>(std::lround(1000 * value)) / 1000; };
  return {.slope = rounded(best.slope), .intercept = rounded(best.intercept)};
}

double apply_platt_curve(const PlattCurve& curve, double raw, bool has_ceiling) {
  constexpr PlattCurve kCeiling{.slope = 1, .intercept = 3};
  const double logit = bounded_logit(raw);
  const double value = platt_value(curve, logit);
  return has_ceiling ? std::min(value, platt_value(kCeiling, logit)) : value;
}

}  // namespace rhea
