// How well a confidence ranks responses. `repeated_inputs` are those of scores/distinct_inputs.h.
#pragma once

#include "rhea/eval/confidence/confidence.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/metrics/intervals.h"

namespace rhea {

// The responses whose confidence reaches a threshold.
struct Coverage {
  double threshold = 0;
  std::int64_t count = 0;
  std::int64_t correct = 0;
  double mean_confidence = 0;
  Interval interval = {};  // of the accuracy
};

// Returns all responses, and then a tenth fewer in each row, as far as the four decimals of `rhea predict` tell them apart.
std::vector<Coverage> accuracy_by_coverage(std::span<const Outcome> outcomes, std::span<const Confidence> confidences,
                                           std::span<const std::int64_t> repeated_inputs = {});

struct Separation {
  double auroc = 0;             // how often a right response is more confident than a wrong one
  bool is_significant = false;  // by the one-sided Mann-Whitney test at 5 %
};

// Counts each input once. Returns nothing unless some responses are right and some wrong.
std::optional<Separation> separation_of(std::span<const Outcome> outcomes, std::span<const Confidence> confidences,
                                        std::span<const std::int64_t> repeated_inputs = {});

// Returns a sentence if these responses give no reason to rely on a threshold; else nothing.
std::string separation_warning(std::span<const Outcome> outcomes, std::span<const Confidence> confidences,
                               std::span<const std::int64_t> repeated_inputs = {});

}  // namespace rhea
