// Reads the files of an evaluation: results.json, examples.jsonl and history.jsonl.
#pragma once

#include "cli/report/summary.h"
#include "cli/report/tool_turns.h"
#include "rhea/metrics/intervals.h"

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::cli::report {

struct Score {
  std::string metric;
  std::optional<double> value, standard_error;
  bool higher_is_better = true;
  bool is_fraction = false;                // shown in percent
  std::optional<Interval> interval = {};   // 95 %, of a proportion
  std::optional<std::int64_t> count = {};  // of the examples that scored 1, if all scored 0 or 1
  std::int64_t examples = 0;               // 0: not known
};

// Returns null if there is no such metric.
const Score* find_score(const std::vector<Score>& scores, std::string_view metric);

struct Confusion {
  std::string expected, predicted;
  std::int64_t count = 0;
};

// How often a field of a structured answer occurs in the references, in the responses, and with equal values in both.
struct FieldScore {
  std::string name;
  std::int64_t expected = 0, predicted = 0, correct = 0;
};

// Values are JSON text; an empty one stands for a field that is absent.
struct WrongField {
  std::string name, expected, predicted;
};

// The responses whose confidence reaches a threshold.
struct CoverageRow {
  double threshold = 0;
  std::int64_t count = 0;
  std::int64_t correct = 0;
  double mean_confidence = 0;
  Interval interval = {};
};

struct ConfidenceScores {
  std::int64_t calibration_examples = 0;  // 0: it is raw
  bool is_cross_fitted = false;
  std::vector<CoverageRow> coverage = {};  // none: the model has no confidence
  std::string warning = {};                // that it does not separate right from wrong
};

struct ModelScores {
  std::string name;
  std::vector<Score> scores;
  std::vector<Confusion> confusions;
  std::int64_t cut_off_responses = 0;
  std::int64_t truncated_prompts = 0;
  std::vector<FieldScore> fields = {};  // those with the most errors first
  ConfidenceScores confidence = {};
};

// The paired difference `model` minus `baseline`.
struct Comparison {
  std::size_t baseline = 0, model = 0;  // indices
  Score difference;
  bool within_noise = true;
};

// Sets the interval of the difference, if both scores have one.
void add_difference_interval(Comparison& comparison, const Score& baseline, const Score& model);

struct Output {
  std::optional<std::string> text;
  std::optional<bool> correct;
  std::optional<double> loss;   // in nats per token
  std::optional<double> score;  // of the primary metric
  bool is_cut_off = false;
  std::vector<WrongField> wrong_fields = {};
  bool is_invalid_json = false;
  std::optional<double> confidence = {};
  std::vector<std::string> judge_reasons = {};  // with this response as A, and as B
};

struct Example {
  std::int64_t index = 0;
  std::string prompt;
  std::optional<std::string> reference;
  std::vector<std::string> choices;
  std::vector<Output> outputs;                            // one per model
  std::int64_t row = 0;                                   // in its table; 0: unknown
  std::optional<std::int64_t> input = {};                 // its number, where inputs repeat
  std::map<std::string, std::string> picture_files = {};  // by tag
  std::vector<Turn> tool_turns = {};  // if the prompt is a tool's result: the request, the calls and their results
};

// What always answering with the commonest label would score.
struct Majority {
  std::string label;
  std::int64_t count = 0;
  double accuracy = 0;
  double macro_f1 = 0;
};

struct LostAnswer {
  std::string prompt, before, now;
};

struct GeneralQuestions {
  std::string sentence;
  std::vector<LostAnswer> lost = {};
};

struct Evaluation {
  std::string task, dataset, primary;
  std::int64_t num_examples = 0;
  std::optional<std::int64_t> step;
  std::vector<ModelScores> models;  // at least one
  std::size_t judged = 0;           // the model that the verdict is about
  std::size_t baseline = 0;         // what it is compared with; itself, if it is alone
  std::vector<Comparison> comparisons;
  std::vector<Example> examples;  // fewer than num_examples if examples.jsonl is missing or cut short
  std::optional<Majority> majority;
  std::vector<Score> nearest;      // of copying the nearest training example
  std::string verdict;             // empty if results.json has none
  std::optional<Summary> summary;  // likewise
  std::optional<GeneralQuestions> general;
  std::vector<std::string> advice;
  bool is_table = false;
  std::string scorer;          // the judge, reward or teacher of the primary score; empty: none is recorded
  std::string declared_kinds;  // of the columns that need not match literally
  bool is_prose = false;       // a response that differs from its reference is not wrong
  bool has_rivals = false;     // the models are alternatives, and not a base with its fine-tune

  [[nodiscard]] const ModelScores& judged_model() const { return models[judged]; }

  // Returns the models whose errors matter.
  [[nodiscard]] std::span<const ModelScores> tuned_models() const {
    return std::span(models).last(has_rivals ? models.size() : 1);
  }
};

// Returns the first metric that has the same scores as `metric` for every model: usually that itself.
std::string first_equal_metric(const Evaluation& evaluation, const std::string& metric);

struct ScoresAtStep {
  std::int64_t step = 0;
  std::vector<Score> scores;
};

// Returns nothing if the folder has no results.json. Throws Error if that file is invalid or from a newer version.
std::optional<Evaluation> read_evaluation(const std::filesystem::path& folder);

// Returns the evaluations during training in order of steps. Of several for one step, the last counts.
std::vector<ScoresAtStep> read_score_history(const std::filesystem::path& folder);

}  // namespace rhea::cli::report
