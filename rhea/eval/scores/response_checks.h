// What is measured of a model's responses beside their scores: their style, and the baselines.
#pragma once

#include "rhea/eval/scores/baselines.h"
#include "rhea/eval/scores/statistics.h"

namespace rhea {

struct ResponseStyle {
  Metric words;
  Metric repetition;  // the share of a response's runs of four words that it has had before
  Metric cut_off;
};

struct ResponseChecks {
  ResponseStyle style;
  ResponseStyle style_of_references;
  // kShuffled scores each response against other examples' references. kShuffledWithPrompt has only the token_f1 of the same,
  // after each response has exchanged the words of its own prompt for those of the other example's. A fixed pattern around the
  // prompt's words scores as much there as it does in its own place. A single example has no baselines.
  std::vector<Baseline> baselines = {};
};

// Returns what the model wrote. The `text` of a preference pair is the side that the model finds likelier.
const std::string& response_of(const Outcome& outcome, TaskKind kind);

// Returns the checks without any baseline.
ResponseChecks check_style(TaskKind kind, std::span<const Outcome> outcomes, std::span<const std::int64_t> inputs);

// Returns nothing if the model wrote nothing. `inputs` are those of repeated_inputs().
std::optional<ResponseChecks> check_responses(const Task& task, std::span<const Outcome> outcomes,
                                              std::span<const std::int64_t> inputs);

}  // namespace rhea
