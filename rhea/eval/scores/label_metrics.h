// Metrics that keep a rare label from hiding behind a common one: macro F1 and the majority baseline.
#pragma once

#include "rhea/eval/scores/statistics.h"

#include <span>
#include <string>

namespace rhea {

// Returns the mean F1 over the labels that are expected or predicted. A response that is no label is a miss, not a class.
Metric macro_f1(std::span<const Outcome> outcomes);

// Tests the difference of two models' macro F1 by what each changed answer is worth. The metric's own deviations cannot see that
// a rare label's score rests on one or two examples.
bool is_macro_f1_within_noise(std::span<const Outcome> before, std::span<const Outcome> after);

// What always answering with the commonest reference would score.
struct MajorityBaseline {
  std::string label;
  std::int64_t count = 0;
  double accuracy = 0;
  double macro_f1 = 0;
};

MajorityBaseline majority_baseline(std::span<const Outcome> outcomes);

}  // namespace rhea
