// Intervals and tests on rows that repeat their inputs, in simulation.
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/verdict/metric_change.h"

#include <gtest/gtest.h>

#include <numeric>
#include <random>

namespace rhea {
namespace {

struct SimulatedRates {
  double covered = 0;
  double false_alarms = 0;
};

// A model is right or wrong on all copies of an input.
Metric simulated_accuracy(const std::vector<std::int64_t>& inputs, double accuracy, std::mt19937& random) {
  std::vector<double> scores(inputs.back() + 1);
  std::ranges::generate(scores, [&] { return std::bernoulli_distribution(accuracy)(random) ? 1.0 : 0.0; });
  Metric metric{.name = "accuracy", .is_fraction = true, .is_binary = true};
  std::ranges::transform(inputs, std::back_inserter(metric.deviations), [&scores](std::int64_t input) { return scores[input]; });
  metric.value = std::reduce(metric.deviations.begin(), metric.deviations.end()) / static_cast<double>(inputs.size());
  std::ranges::for_each(metric.deviations, [&metric](double& score) { score -= metric.value; });
  return metric;
}

SimulatedRates simulate_repeats(int distinct, double accuracy, bool counts_inputs) {
  constexpr int kTrials = 500;
  std::mt19937 random(distinct);
  SimulatedRates rates;
  for (int trial = 0; trial < kTrials; ++trial) {
    std::vector<std::int64_t> inputs;
    for (int input = 0; input < distinct; ++input) {
      inputs.insert(inputs.end(), 1 + static_cast<std::size_t>(std::lognormal_distribution(1.0, 1.0)(random)), input);
    }
    std::vector<Metric> models = {simulated_accuracy(inputs, accuracy, random), simulated_accuracy(inputs, accuracy, random)};
    if (counts_inputs) {
      count_by_input(models, inputs);
    }
    const Interval interval = models[0].interval().value_or(Interval());
    rates.covered += interval.low <= accuracy && accuracy <= interval.high ? 1.0 / kTrials : 0;
    const PairedExamples examples{counts_inputs ? inputs : std::span<const std::int64_t>()};
    rates.false_alarms += MetricChange::between(models[0], models[1], examples).is_significant() ? 1.0 / kTrials : 0;
  }
  return rates;
}

TEST(DistinctInputs, IntervalsCoverAndEqualModelsTie) {
  for (const int distinct : {3, 10, 60}) {
    for (const double accuracy : {0.5, 0.8, 0.95}) {
      const SimulatedRates rates = simulate_repeats(distinct, accuracy, /*counts_inputs=*/true);
      EXPECT_GE(rates.covered, 0.9) << distinct << " inputs at " << accuracy;
      EXPECT_LE(rates.false_alarms, 0.07) << distinct << " inputs at " << accuracy;
    }
  }
}

TEST(DistinctInputs, OneLargeClusterIsOneExample) {
  std::vector<std::int64_t> inputs(200);
  std::iota(inputs.end() - 30, inputs.end(), 1);
  std::vector<Metric> models(
      2, {.name = "accuracy", .is_fraction = true, .is_binary = true, .deviations = std::vector<double>(200)});
  models[1].value = 0.85;
  std::ranges::transform(inputs, models[1].deviations.begin(), [](std::int64_t input) { return input == 0 ? 0.15 : -0.85; });
  count_by_input(models, inputs);
  EXPECT_FALSE(MetricChange::between(models[0], models[1], {inputs}).is_significant());
}

TEST(DistinctInputs, CountingRowsWouldNotCover) {
  EXPECT_LT(simulate_repeats(10, 0.8, /*counts_inputs=*/false).covered, 0.7);
}

}  // namespace
}  // namespace rhea
