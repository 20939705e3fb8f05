// A baseline is a way to answer without a model. It is a list of responses, which the task's own scorer grades, so that every
// metric has every baseline.
#pragma once

#include "rhea/eval/scores/statistics.h"

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace rhea {

enum class BaselineKind : std::uint8_t { kMajority, kMedian, kChance, kNearest, kEcho, kShuffled, kShuffledWithPrompt };

struct Baseline {
  BaselineKind kind = BaselineKind::kMajority;
  std::vector<std::vector<Outcome>> draws = {};  // its score is their mean
  bool is_usual_response = false;                // the model gives it for at least half of the examples

  [[nodiscard]] bool is_shuffled() const { return kind == BaselineKind::kShuffled || kind == BaselineKind::kShuffledWithPrompt; }
};

// Returns the response to the example at this place.
using Responder = std::function<std::string(std::size_t)>;

// Scores other responses to a model's examples. `most` is the size of a sample; 0: all.
std::vector<Outcome> score_responses(const Task& task, std::span<const Outcome> outcomes, const Responder& respond,
                                     std::int64_t most = 0);

// Returns the majority and the echo, each in the forms that suit the task.
std::vector<Baseline> score_constants_and_echoes(const Task& task, std::span<const Outcome> outcomes);

// `inputs` are those of repeated_inputs().
std::vector<Metric> metrics_of(const Baseline& baseline, TaskKind kind, std::span<const std::int64_t> inputs);

}  // namespace rhea
