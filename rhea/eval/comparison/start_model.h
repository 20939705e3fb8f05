// The model that a fine-tune started from, as its own users have it.
#pragma once

#include "rhea/eval/candidates.h"
#include "rhea/eval/comparison/comparison.h"

namespace rhea {

// Opens it with the adapter that it had, quantized as the run saw it. Returns nothing for a model that names none. Throws Error
// if it is gone or has changed.
std::optional<DescribedModel> open_start(const DescribedModel& tuned, const Comparison& comparison);

// How a fine-tune gets its examples. The task must have its origin.
struct TunedTask {
  const DescribedModel& model;
  const Tokenizer& tokenizer;
  const Task& task;
  EvalConfig config;               // its dataset has only the user's settings
  bool needs_same_tokens = false;  // as a teacher does
};

// Gives the start the same examples, with its own tokenizer. If it is a fine-tune too, it reads them as a named rival
// would. Where that cannot be done, it gets the task as it is, and its origin has a finding.
Candidate start_candidate(const DescribedModel& start, const TunedTask& tuned);

}  // namespace rhea
