// Reads the files of an evaluation: results.json, examples.jsonl and history.jsonl.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli::report {

struct Score {
  std::string metric;
  std::optional<double> value, standard_error;
  bool higher_is_better = true;
  bool is_fraction = false;  // shown in percent
};

// Returns null if there is no such metric.
const Score* find_score(const std::vector<Score>& scores, std::string_view metric);

struct Confusion {
  std::string expected, predicted;
  std::int64_t count = 0;
};

struct ModelScores {
  std::string name;
  std::vector<Score> scores;
  std::vector<Confusion> confusions;
};

// The paired difference `model` minus `baseline`.
struct Comparison {
  std::size_t baseline = 0, model = 0;  // indices
  Score difference;
  bool within_noise = true;
};

struct Output {
  std::optional<std::string> text;
  std::optional<bool> correct;
  std::optional<double> loss;   // in nats per token
  std::optional<double> score;  // of the primary metric
};

struct Example {
  std::int64_t index = 0;
  std::string prompt;
  std::optional<std::string> reference;
  std::vector<std::string> choices;
  std::vector<Output> outputs;  // one per model
};

struct Evaluation {
  std::string task, dataset, primary;
  std::int64_t num_examples = 0;
  std::optional<std::int64_t> step;
  std::vector<ModelScores> models;  // at least one; the tuned model is last
  std::vector<Comparison> comparisons;
  std::vector<Example> examples;  // fewer than num_examples if examples.jsonl is missing or cut short
};

struct ScoresAtStep {
  std::int64_t step = 0;
  std::vector<Score> scores;
};

// Returns nothing if the folder has no results.json. Throws Error if that file is invalid or from a newer version.
std::optional<Evaluation> read_evaluation(const std::filesystem::path& folder);

// Returns the evaluations during training in order of steps. Of several for one step, the last counts.
std::vector<ScoresAtStep> read_score_history(const std::filesystem::path& folder);

}  // namespace rhea::cli::report
