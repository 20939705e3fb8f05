// Metrics over a task's outcomes, with standard errors and intervals, and paired differences between two models.
#pragma once

#include "rhea/eval/scores/run_task.h"
#include "rhea/metrics/intervals.h"

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

struct Metric {
  std::string name;
  double value = 0;
  bool is_fraction = false;  // from 0 to 1
  bool is_binary = false;    // each example scores 0 or 1, or 0.5 for a tie
  // How far each example moves the value: its score minus the mean, or for a ratio of sums the same to first order.
  std::vector<double> deviations = {};
  std::optional<bool> direction = {};         // true: higher is better. Without one, it is for fractions and rewards
  std::optional<Interval> own_interval = {};  // of a fraction that is not a mean over examples

  [[nodiscard]] bool higher_is_better() const;
  [[nodiscard]] double standard_error() const;  // NaN for one example
  // Returns how many examples scored 1, for a fraction, reward or recipe's score that is 0 or 1 for each.
  [[nodiscard]] std::optional<std::int64_t> count() const;
  // Returns the 95 % interval of a fraction or a count.
  [[nodiscard]] std::optional<Interval> interval() const;
};

// Adds the scores reward_accuracy and reward_margin to preference pairs. DPO's implicit reward is a response's log-prob minus
// that of the reference model, here without beta. Ties, as of that model itself, count half.
void add_reward_accuracy(std::span<Outcome> outcomes, std::span<const Outcome> reference);

// Returns the task's metrics, the primary one first. Scores that a recipe has added become means, and come first.
std::vector<Metric> compute_metrics(TaskKind kind, std::span<const Outcome> outcomes);
// Also gives those their directions.
std::vector<Metric> compute_metrics(const Task& task, std::span<const Outcome> outcomes);

// Returns null if there is no such metric.
const Metric* find_metric(std::span<const Metric> metrics, std::string_view name);

// Puts exact_match before token_f1.
void prefer_exact_match(std::span<Metric> metrics);

// Returns the mean probability of a whole reference: the exact match to expect from sampling. It needs no generation, and is far
// less noisy than a count of matches.
Metric reference_probability(std::span<const Outcome> outcomes);
inline constexpr const char* kReferenceProbability = "reference_probability";

// Returns the metrics of a task of this kind by which a model can be selected, the usual one first.
std::vector<std::string> selectable_metrics(TaskKind kind);

struct Difference {
  double value = 0, standard_error = 0;
  bool is_within_noise = true;            // p >= 0.05, two-sided, by the sign-flip test
  std::optional<Interval> interval = {};  // 95 %, if both metrics have one
};

// Returns model minus baseline, of one metric on the same examples.
Difference paired_difference(const Metric& baseline, const Metric& model, bool is_within_noise);

struct Confusion {
  std::string expected, predicted;
  std::int64_t count = 0;
};

// Returns the commonest wrong answers of a labels task, in descending order.
std::vector<Confusion> commonest_confusions(std::span<const Outcome> outcomes, std::size_t most);

using PerOutcome = std::function<double(const Outcome&)>;

inline constexpr auto kOneEach = [](const Outcome& /*outcome*/) { return 1.0; };

// Without a denominator, it is a mean.
Metric ratio_metric(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                    const PerOutcome& denominator = kOneEach);

// Is 0 where the denominator is, as in scikit-learn.
Metric ratio_or_zero(std::string name, std::span<const Outcome> outcomes, const PerOutcome& numerator,
                     const PerOutcome& denominator);

}  // namespace rhea
