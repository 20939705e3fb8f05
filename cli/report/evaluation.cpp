#include "cli/report/evaluation.h"

#include "cli/report/html.h"
#include "rhea/core/log.h"
#include "rhea/metrics/run_files.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <map>

namespace rhea::cli::report {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t kResultsVersion = 1;

std::int64_t count_of(const JsonView& value) {
  return value.integer(0, std::numeric_limits<std::int64_t>::max());
}

std::optional<double> optional_number(const JsonView& object, std::string_view name) {
  return object.has(name) ? std::optional(object[name].number()) : std::nullopt;
}

std::optional<std::string> optional_text(const JsonView& object, std::string_view name) {
  return object.has(name) ? std::optional(std::string(object[name].string())) : std::nullopt;
}

std::vector<JsonView> optional_items(const JsonView& object, std::string_view name) {
  return object.has(name) ? object[name].items() : std::vector<JsonView>{};
}

// Skips invalid lines with a warning, and silently a last line that a running or killed job has not finished.
void for_each_json_line(const fs::path& path, const std::function<void(const JsonView&)>& visit) {
  std::vector<std::string> errors;
  const auto read = [&](const JsonView& json, std::string_view /*line*/) { visit(json); };
  const auto skip = [&](std::size_t /*number*/, const Error& error) { errors.emplace_back(error.what()); };
  const std::size_t lines = fs::exists(path) ? read_json_lines(path, read, skip) : 0;
  if (!errors.empty()) {
    log_warning("skipped {} of {} lines; the first is {}", errors.size(), lines, errors.front());
  }
}

SampleMean sample_mean(const Score& score) {
  return {.value = score.value.value_or(NAN), .standard_error = score.standard_error.value_or(NAN), .examples = score.examples};
}

// A stored score may lack its interval, which follows from the mean, its standard error and the number of examples.
void read_interval(const JsonView& metric, Score& score) {
  if (metric.has("interval")) {
    const std::vector<JsonView> ends = metric["interval"].items();
    if (ends.size() != 2) {
      metric["interval"].refuse("expected two numbers");
    }
    score.interval = {.low = ends[0].number(), .high = ends[1].number()};
    score.count = metric.has("count") ? std::optional(count_of(metric["count"])) : std::nullopt;
  } else if (score.value && score.examples > 0 && (score.is_fraction || score.metric == "reward")) {
    score.count = count_of_ones(sample_mean(score));
    score.interval = score.is_fraction || score.count ? std::optional(proportion_interval(sample_mean(score))) : std::nullopt;
  }
}

std::vector<Score> read_scores(const JsonView& metrics, std::int64_t examples) {
  std::vector<Score> scores;
  for (const auto& [name, metric] : metrics.fields()) {
    scores.push_back({.metric = std::string(name),
                      .value = optional_number(metric, "value"),
                      .standard_error = optional_number(metric, "stderr"),
                      .higher_is_better = metric["higher_is_better"].boolean(),
                      .is_fraction = metric.boolean("is_fraction", false),
                      .examples = examples});
    read_interval(metric, scores.back());
    scores.back().is_fraction |= metric.boolean("in_percent", false);  // an error rate may exceed 1, so it has no such interval
  }
  return scores;
}

ConfidenceScores read_confidence(const JsonView& entry, std::int64_t examples) {
  ConfidenceScores confidence{.calibration_examples = count_of(entry["calibration_examples"]),
                              .is_cross_fitted = count_of(entry["cross_fitted"]) > 0,
                              .warning = std::string(entry.string("warning", ""))};
  for (const JsonView& row : entry["coverage"].items()) {
    const std::int64_t count = row["count"].integer(1, examples);
    confidence.coverage.push_back({.threshold = row["threshold"].number(),
                                   .count = count,
                                   .correct = row["correct"].integer(0, count),
                                   .mean_confidence = row["mean_confidence"].number()});
    CoverageRow& added = confidence.coverage.back();
    Score stored;
    read_interval(row, stored);
    added.interval = stored.interval.value_or(wilson_interval(static_cast<double>(added.correct), static_cast<double>(count)));
  }
  return confidence;
}

ModelScores read_model(const JsonView& entry, std::int64_t examples) {
  ModelScores model{
      .name = std::string(entry["name"].string()), .scores = read_scores(entry["metrics"], examples), .confusions = {}};
  model.cut_off_responses = entry.has("cut_off_responses") ? count_of(entry["cut_off_responses"]) : 0;
  model.truncated_prompts = entry.has("truncated_prompts") ? count_of(entry["truncated_prompts"]) : 0;
  for (const JsonView& confusion : optional_items(entry, "confusions")) {
    model.confusions.push_back({.expected = std::string(confusion["expected"].string()),
                                .predicted = std::string(confusion["predicted"].string()),
                                .count = count_of(confusion["count"])});
  }
  std::ranges::stable_sort(model.confusions, std::greater{}, &Confusion::count);
  for (const JsonView& field : optional_items(entry, "fields")) {
    model.fields.push_back({.name = std::string(field["name"].string()),
                            .expected = count_of(field["expected"]),
                            .predicted = count_of(field["predicted"]),
                            .correct = count_of(field["correct"])});
  }
  if (entry.has("confidence")) {
    model.confidence = read_confidence(entry["confidence"], examples);
  }
  return model;
}

Comparison read_comparison(const JsonView& entry, const std::vector<ModelScores>& models) {
  const auto model = static_cast<std::size_t>(entry["model"].integer(0, std::ssize(models) - 1));
  const Score* score = find_score(models[model].scores, entry["metric"].string());
  if (score == nullptr) {
    entry["metric"].refuse("the model has no such metric");
  }
  Score difference = *score;
  difference.value = optional_number(entry, "difference");
  difference.standard_error = optional_number(entry, "stderr");
  const auto baseline = static_cast<std::size_t>(entry["baseline"].integer(0, std::ssize(models) - 1));
  const Score* before = find_score(models[baseline].scores, score->metric);
  if (before == nullptr) {
    entry["metric"].refuse("the baseline has no such metric");
  }
  Comparison comparison{.baseline = baseline,
                        .model = model,
                        .difference = std::move(difference),
                        .within_noise = entry.boolean("within_noise", true)};
  add_difference_interval(comparison, *before, *score);
  if (entry.has("interval")) {  // which may count distinct inputs
    read_interval(entry, comparison.difference);
  }
  return comparison;
}

std::vector<WrongField> read_wrong_fields(const JsonView& output) {
  std::vector<WrongField> fields;
  for (const JsonView& field : optional_items(output, "wrong_fields")) {
    fields.push_back({.name = std::string(field["name"].string()),
                      .expected = std::string(field["expected"].string()),
                      .predicted = std::string(field["predicted"].string())});
  }
  return fields;
}

std::vector<std::string> optional_texts(const JsonView& object, std::string_view name) {
  std::vector<std::string> texts;
  for (const JsonView& item : optional_items(object, name)) {
    texts.emplace_back(item.string());
  }
  return texts;
}

// Of a preference pair, the page shows the generated response, whereas "correct" is about the two given ones.
Output read_output(const JsonView& entry, const Evaluation& evaluation) {
  const bool is_graded = entry.has("correct") && !evaluation.is_prose && !entry.has("response");
  const std::optional<double> logprob = optional_number(entry, "logprob");
  const double tokens = optional_number(entry, "tokens").value_or(0);
  return {.text = optional_text(entry, entry.has("response") ? "response" : "text"),
          .correct = is_graded ? std::optional(entry["correct"].boolean()) : std::nullopt,
          .loss = logprob && tokens > 0 ? std::optional((0 - *logprob) / tokens) : std::nullopt,
          .score = entry.has("scores") ? optional_number(entry["scores"], evaluation.primary) : std::nullopt,
          .is_cut_off = entry.boolean("cut_off", false),
          .wrong_fields = read_wrong_fields(entry),
          .is_invalid_json = entry.has("scores") && optional_number(entry["scores"], "valid_json") == 0.0,
          .confidence = optional_number(entry, "confidence"),
          .judge_reasons = optional_texts(entry, "judge_reasons")};
}

Example read_example(const JsonView& line, const Evaluation& evaluation) {
  Example example{.index = count_of(line["index"]),
                  .prompt = std::string(line["prompt"].string()),
                  .reference = optional_text(line, "reference"),
                  .choices = optional_texts(line, "choices"),
                  .outputs = {},
                  .row = line.has("row") ? count_of(line["row"]) : 0,
                  .input = line.has("input") ? std::optional(count_of(line["input"])) : std::nullopt};
  if (line.has("columns") && example.reference && !evaluation.is_table) {
    example.tool_turns = tool_turns_before(line["columns"], example.prompt, *example.reference);
  }
  if (line.has("pictures")) {
    for (const auto& [tag, path] : line["pictures"].fields()) {
      example.picture_files.emplace(tag, path.string());
    }
  }
  for (const JsonView& output : line["outputs"].items()) {
    example.outputs.push_back(read_output(output, evaluation));
  }
  if (example.outputs.size() != evaluation.models.size()) {
    line["outputs"].refuse("expected {} outputs, one per model in results.json", evaluation.models.size());
  }
  return example;
}

GeneralQuestions read_general_questions(const JsonView& entry) {
  GeneralQuestions general{.sentence = std::string(entry["summary"].string())};
  for (const JsonView& lost : optional_items(entry, "lost")) {
    general.lost.push_back({.prompt = std::string(lost["prompt"].string()),
                            .before = std::string(lost["base"].string()),
                            .now = std::string(lost["tuned"].string())});
  }
  return general;
}

void read_verdict(const JsonView& results, Evaluation& evaluation) {
  const auto model_at = [last = std::ssize(evaluation.models) - 1](const JsonView& index) {
    return static_cast<std::size_t>(index.integer(0, last));
  };
  evaluation.verdict = results.string("verdict", "");
  evaluation.judged = evaluation.models.size() - 1;
  if (results.has("summary")) {
    const JsonView summary = results["summary"];
    evaluation.summary = read_summary(summary);
    evaluation.judged = model_at(summary["model"]);
    evaluation.baseline = summary.has("baseline") ? model_at(summary["baseline"]) : evaluation.judged;
  } else if (results.has("best")) {
    evaluation.judged = model_at(results["best"]["model"]);
    evaluation.baseline = model_at(results["best"]["second"]);
  }
}

Evaluation read_results(const JsonView& results) {
  if (const std::int64_t version = count_of(results["version"]); version > kResultsVersion) {
    results["version"].refuse("{} is newer than this Rhea, which reads version {}", version, kResultsVersion);
  }
  Evaluation evaluation;
  evaluation.task = results["task"].string();
  evaluation.dataset = without_folders(std::string(results.string("dataset", "")));
  evaluation.primary = results["primary"].string();
  evaluation.num_examples = count_of(results["examples"]);
  evaluation.step = results.has("step") ? std::optional(count_of(results["step"])) : std::nullopt;
  for (const JsonView& model : results["models"].items()) {
    evaluation.models.push_back(read_model(model, evaluation.num_examples));
  }
  if (results.has("majority_baseline")) {
    const JsonView majority = results["majority_baseline"];
    evaluation.majority = {.label = std::string(majority["label"].string()),
                           .count = count_of(majority["count"]),
                           .accuracy = majority["accuracy"].number(),
                           .macro_f1 = majority["macro_f1"].number()};
  }
  if (results.has("nearest_baseline")) {
    evaluation.nearest = read_scores(results["nearest_baseline"]["metrics"], evaluation.num_examples);
  }
  evaluation.advice = optional_texts(results, "advice");
  for (const std::string& caveat : optional_texts(results, "caveats")) {
    evaluation.advice.push_back(caveat + ".");
  }
  if (results.has("general_questions")) {
    evaluation.general = read_general_questions(results["general_questions"]);
  }
  evaluation.is_prose = results.boolean("is_prose", evaluation.primary == "token_f1");
  if (results.has("judge") && evaluation.primary == "win_rate") {
    const JsonView judge = results["judge"];
    evaluation.scorer =
        fmt::format("{}\n{}\n{}", judge.string("model", ""), judge.string("criterion", ""), judge.string("opponent", ""));
  } else if (results.has("scorers")) {
    evaluation.scorer = results["scorers"].string(evaluation.primary, "");
  }
  evaluation.has_rivals = results.has("best");
  if (evaluation.models.empty()) {
    results["models"].refuse("expected at least one model");
  }
  read_verdict(results, evaluation);
  const auto is_of_column = [](const Score& score) { return score.metric.find('.') != std::string::npos; };
  const bool forgave_guesses =
      std::ranges::any_of(evaluation.models.back().scores, is_of_column);  // such results lack declared_kinds
  evaluation.is_table = results.has("declared_kinds") || forgave_guesses;
  evaluation.declared_kinds = results.string("declared_kinds", forgave_guesses ? "all" : "");
  for (const JsonView& comparison : optional_items(results, "comparisons")) {
    evaluation.comparisons.push_back(read_comparison(comparison, evaluation.models));
  }
  return evaluation;
}

}  // namespace

void add_difference_interval(Comparison& comparison, const Score& baseline, const Score& model) {
  Score& difference = comparison.difference;
  difference.count.reset();
  difference.interval.reset();
  if (difference.value && baseline.interval && model.interval) {
    difference.interval = difference_interval(sample_mean(difference), baseline.count && model.count, comparison.within_noise);
  }
}

const Score* find_score(const std::vector<Score>& scores, std::string_view metric) {
  const auto found = std::ranges::find(scores, metric, &Score::metric);
  return found == scores.end() ? nullptr : &*found;
}

std::string first_equal_metric(const Evaluation& evaluation, const std::string& metric) {
  for (const Score& other : evaluation.models.back().scores) {
    const auto has_equal_scores = [&](const ModelScores& model) {
      const Score* own = find_score(model.scores, metric);
      const Score* others = find_score(model.scores, other.metric);
      return own != nullptr && others != nullptr && own->value && own->value == others->value &&
             own->is_fraction == others->is_fraction;
    };
    const bool is_of_column = metric.find('.') != std::string::npos;
    if (metric != evaluation.primary && !is_of_column && std::ranges::all_of(evaluation.models, has_equal_scores)) {
      return other.metric;
    }
  }
  return metric;
}

std::optional<Evaluation> read_evaluation(const fs::path& folder) {
  if (!fs::exists(folder / "results.json")) {
    return std::nullopt;
  }
  Evaluation evaluation = read_results(JsonFile(folder / "results.json").top());
  for_each_json_line(folder / "examples.jsonl",
                     [&](const JsonView& line) { evaluation.examples.push_back(read_example(line, evaluation)); });
  return evaluation;
}

std::vector<ScoresAtStep> read_score_history(const fs::path& folder) {
  std::map<std::int64_t, std::vector<Score>> by_step;
  for_each_json_line(folder / "history.jsonl", [&](const JsonView& line) {
    by_step.insert_or_assign(count_of(line["step"]), read_scores(line["metrics"], /*examples=*/0));
  });
  std::vector<ScoresAtStep> history;
  for (auto& [step, scores] : by_step) {
    history.push_back({.step = step, .scores = std::move(scores)});
  }
  return history;
}

}  // namespace rhea::cli::report
