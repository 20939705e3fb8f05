// The baseline that copies the response of the nearest training example. Unlike a base model, it knows what the task is.
#pragma once

#include "rhea/eval/scores/run_task.h"

namespace rhea {

// A larger training set is sampled.
inline constexpr std::int64_t kMostNearestExamples = 20'000;

struct NearestExamples {
  std::int64_t training_examples = 0;
  std::vector<Outcome> outcomes = {};
};

// Judges the copied responses as a model's are. Nearest is by the cosine of the questions' TF-IDF vectors of words, with
// scikit-learn's weights; of equals, the first. Returns no outcomes unless both tasks have responses.
NearestExamples copy_nearest_examples(const Task& training, const Task& task);

}  // namespace rhea
