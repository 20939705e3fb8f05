#include "rhea/eval/scores/label_metrics.h"
#include "rhea/metrics/significance.h"

#include <algorithm>
#include <cmath>
#include <map>

namespace rhea {
namespace {

struct LabelCounts {
  double expected = 0;
  double predicted = 0;
  double correct = 0;

  [[nodiscard]] double total() const { return expected + predicted; }
  [[nodiscard]] double f1() const { return total() > 0 ? 2 * correct / total() : 0; }

  void add(const LabelCounts& other, double times) {
    expected += times * other.expected;
    predicted += times * other.predicted;
    correct += times * other.correct;
  }
};

using CountsByLabel = std::map<std::string, LabelCounts>;

// Returns what one example adds to the counts. Beside tool calls, `correct` holds for any reply that calls none.
CountsByLabel counts_of(const Outcome& outcome) {
  if (outcome.scores.at("accuracy") > 0) {
    return {{outcome.reference, {.expected = 1, .predicted = 1, .correct = 1}}};
  }
  CountsByLabel counts = {{outcome.reference, {.expected = 1}}};
  if (outcome.scores.at("valid_label") > 0) {
    counts[outcome.answer].predicted = 1;
  }
  return counts;
}

CountsByLabel counts_of_all(std::span<const Outcome> outcomes) {
  CountsByLabel labels;
  for (const Outcome& outcome : outcomes) {
    for (const auto& [label, own] : counts_of(outcome)) {
      labels[label].add(own, 1);
    }
  }
  return labels;
}

// Returns what a model's macro F1 would gain with the other answer in place of its own.
double gain_of_other_answer(const CountsByLabel& labels, const Outcome& own, const Outcome& other) {
  CountsByLabel changes = counts_of(other);
  for (const auto& [label, counts] : counts_of(own)) {
    changes[label].add(counts, -1);
  }
  double gain = 0;
  for (auto& [label, counts] : changes) {
    const LabelCounts before = labels.contains(label) ? labels.at(label) : LabelCounts();
    counts.add(before, 1);
    gain += counts.f1() - before.f1();
  }
  return gain / static_cast<double>(labels.size());
}

// A label's F1 is 2J / (1 + J) for the proportion J = TP / (TP + FP + FN). The Wilson intervals of the labels are added in
// squares (Zou and Donner, 2008), so a label with two examples counts as uncertain even if both are right or wrong. The delta
// method knows that one mistake costs two labels, so the wider of the two counts.
Interval macro_f1_interval(const Metric& metric, const CountsByLabel& labels) {
  const auto to_f1 = [](double jaccard) { return 2 * jaccard / (1 + jaccard); };
  double below = 0;
  double above = 0;
  for (const auto& [label, counts] : labels) {
    const Interval jaccard = wilson_interval(counts.correct, counts.total() - counts.correct);
    below += std::pow(counts.f1() - to_f1(jaccard.low), 2);
    above += std::pow(to_f1(jaccard.high) - counts.f1(), 2);
  }
  const auto size = static_cast<double>(labels.size());
  const double by_delta_method = 1.96 * metric.standard_error();
  return {.low = std::max(0.0, metric.value - std::fmax(std::sqrt(below) / size, by_delta_method)),
          .high = std::min(1.0, metric.value + std::fmax(std::sqrt(above) / size, by_delta_method))};
}

}  // namespace

Metric macro_f1(std::span<const Outcome> outcomes) {
  const CountsByLabel labels = counts_of_all(outcomes);
  const auto size = static_cast<double>(labels.size());
  Metric metric{.name = "macro_f1", .is_fraction = true};
  for (const auto& [label, counts] : labels) {
    metric.value += counts.f1();
  }
  metric.value /= size;
  for (const Outcome& outcome : outcomes) {
    double change = 0;
    for (const auto& [label, own] : counts_of(outcome)) {
      const LabelCounts& all = labels.at(label);
      change += ((2 * own.correct) - (all.f1() * own.total())) / all.total();
    }
    metric.deviations.push_back(change * static_cast<double>(outcomes.size()) / size);
  }
  metric.own_interval = macro_f1_interval(metric, labels);
  return metric;
}

bool is_macro_f1_within_noise(std::span<const Outcome> before, std::span<const Outcome> after) {
  const CountsByLabel of_before = counts_of_all(before);
  const CountsByLabel of_after = counts_of_all(after);
  std::vector<double> gains;
  for (std::size_t i = 0; i < before.size(); ++i) {
    gains.push_back(gain_of_other_answer(of_before, before[i], after[i]) - gain_of_other_answer(of_after, after[i], before[i]));
  }
  return is_within_noise(std::vector<double>(gains.size()), gains);
}

MajorityBaseline majority_baseline(std::span<const Outcome> outcomes) {
  std::map<std::string, std::int64_t> counts;
  for (const Outcome& outcome : outcomes) {
    ++counts[outcome.reference];
  }
  const auto& [label, count] = *std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  const double accuracy = static_cast<double>(count) / static_cast<double>(outcomes.size());
  const double f1 = 2 * accuracy / (1 + accuracy);  // that of every other label is 0
  return {.label = label, .count = count, .accuracy = accuracy, .macro_f1 = f1 / static_cast<double>(counts.size())};
}

}  // namespace rhea
