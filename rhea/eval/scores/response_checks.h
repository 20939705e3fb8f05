// What is measured of a model's responses beside their scores: their style, and what their form alone would earn.
#pragma once

#include "rhea/eval/scores/blind_responses.h"
#include "rhea/eval/scores/statistics.h"

namespace rhea {

struct ResponseStyle {
  Metric words;
  Metric repetition;  // the share of a response's runs of four words that it has had before
  Metric cut_off;
};

struct BlindScores {
  BlindKind kind = BlindKind::kConstant;
  std::vector<Metric> metrics = {};
  bool is_usual_response = false;  // the model gives it for at least half of the examples
};

struct ResponseChecks {
  ResponseStyle style;
  ResponseStyle style_of_references;
  // The metrics of the responses when each is scored against other examples' references. None for a single example.
  std::vector<Metric> shuffled = {};
  // The token_f1 of the same, after each response has exchanged the words of its own prompt for those of the other example's.
  // A fixed pattern around the prompt's words scores as much here as it does in its own place.
  std::optional<Metric> shuffled_with_prompt = {};
  std::vector<BlindScores> blind = {};

  // Returns the better of these controls for a metric; null if it has none.
  [[nodiscard]] const Metric* control(std::string_view metric) const;
};

// Returns what the model wrote. The `text` of a preference pair is the side that the model finds likelier.
const std::string& response_of(const Outcome& outcome, TaskKind kind);

// Returns nothing if the model wrote nothing. `inputs` are those of repeated_inputs().
std::optional<ResponseChecks> check_responses(const Task& task, std::span<const Outcome> outcomes,
                                              std::span<const std::int64_t> inputs);

}  // namespace rhea
