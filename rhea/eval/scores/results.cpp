#include "rhea/eval/scores/results.h"

#include "rhea/checkpoint/write_folder.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/json_text.h"
#include "rhea/core/storage.h"
#include "rhea/data/pictures/picture_store.h"
#include "rhea/eval/confidence/coverage.h"
#include "rhea/eval/judging/judgement.h"
#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/distinct_inputs.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/main_metric.h"
#include "rhea/eval/scores/metric_text.h"
#include "rhea/eval/scores/mistakes_sheet.h"
#include "rhea/eval/scores/response_checks.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/summary.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

using ResultJson = nlohmann::ordered_json;

std::string json_text(const ResultJson& json, int indent = -1) {
  return dump_json(json, indent, InvalidUtf8::kReplace) + "\n";
}

ResultJson interval_json(const std::optional<Interval>& interval) {
  return interval ? ResultJson::array({interval->low, interval->high}) : ResultJson();
}

ResultJson majority_json(std::span<const Outcome> outcomes) {
  const MajorityBaseline majority = majority_baseline(outcomes);
  return {{"label", majority.label}, {"count", majority.count}, {"accuracy", majority.accuracy}, {"macro_f1", majority.macro_f1}};
}

// Where numbers are scored and are not labels, they say what is correct: no response equals a worked solution.
void grade_by_number(std::span<Outcome> outcomes, std::span<const Metric> metrics) {
  const bool scores_numbers = std::ranges::count(metrics, "number_match", &Metric::name) > 0;
  for (Outcome& outcome : outcomes) {
    if (!scores_numbers) {
      outcome.scores.erase("number_match");
    } else if (!outcome.scores.contains("accuracy")) {
      outcome.correct = outcome.scores.at("number_match") > 0;
    }
  }
}

// Metrics are compared by their place, and table models may describe their columns differently.
void keep_common_metrics(std::vector<ModelResults>& models) {
  std::vector<Metric> common = models.front().metrics;
  std::erase_if(common, [&](const Metric& metric) { return find_metric(models.back().metrics, metric.name) == nullptr; });
  for (ModelResults& model : models) {
    std::erase_if(model.metrics, [&](const Metric& metric) { return find_metric(common, metric.name) == nullptr; });
    std::ranges::sort(model.metrics, {}, [&](const Metric& metric) { return find_metric(common, metric.name); });
  }
}

ResultJson model_json(const ModelResults& model, TaskKind kind) {
  ResultJson json = {{"name", model.name},
                     {"metrics", metrics_json(model.metrics)},
                     {"truncated_prompts", std::ranges::count_if(model.outcomes, &Outcome::is_truncated)},
                     {"cut_off_responses", std::ranges::count_if(model.outcomes, &Outcome::is_cut_off)},
                     {"confusions", ResultJson::array()}};
  for (const Metric& metric : model.metrics) {
    if (metric.is_binary && metric.own_interval && metric.name != kWinRate) {  // its deviations are by input
      json["metrics"][metric.name]["count"] = std::llround(metric.value * static_cast<double>(model.outcomes.size()));
    }
  }
  for (const Confusion& confusion : commonest_confusions(model.outcomes, kind == TaskKind::kLabels ? 20 : 0)) {
    json["confusions"].push_back(
        {{"expected", confusion.expected}, {"predicted", confusion.predicted}, {"count", confusion.count}});
  }
  for (const FieldCounts& field : counts_by_field(model.outcomes)) {
    json["fields"].push_back(
        {{"name", field.name}, {"expected", field.expected}, {"predicted", field.predicted}, {"correct", field.correct}});
  }
  return json;
}

ResultJson checks_json(const ResponseChecks& checks, TaskKind kind) {
  ResultJson json;
  for (const Metric* metric : {&checks.style.words, &checks.style.repetition, &checks.style.cut_off}) {
    json["responses"][metric->name] = metric->value;
  }
  for (const Baseline& baseline : checks.baselines) {
    if (!baseline.is_shuffled()) {
      continue;
    }
    for (const Metric& metric : metrics_of(baseline, kind, /*inputs=*/{})) {
      json["controls"][baseline.kind == BaselineKind::kShuffled ? "shuffled" : "shuffled_with_prompt"][metric.name] =
          metric.value;
    }
  }
  return json;
}

ResultJson general_answers_json(const GeneralAnswers& answers) {
  ResultJson json = {{"questions", answers.before.deviations.size()},
                     {"base", answers.before.count().value_or(0)},
                     {"tuned", answers.after.count().value_or(0)},
                     {"summary", answers.finding().text + "."},
                     {"declined", answers.declined},
                     {"lost", ResultJson::array()}};
  for (const LostAnswer& lost : answers.lost) {
    json["lost"].push_back({{"prompt", lost.prompt}, {"base", lost.before}, {"tuned", lost.now}});
  }
  return json;
}

// Adds the change to `json`, which names the two models.
ResultJson change_json(ResultJson json, const MetricChange& change) {
  json["metric"] = change.after->name;
  json["difference"] = change.difference.value;
  json["stderr"] = change.difference.standard_error;
  json["interval"] = interval_json(change.difference.interval);
  json["within_noise"] = change.trend == Trend::kUntested ? ResultJson() : ResultJson(!change.is_significant());
  return json;
}

ResultJson output_json(const Outcome& outcome, TaskKind kind) {
  ResultJson json;
  if (kind != TaskKind::kText) {
    json["text"] = outcome.text;
  }
  if (kind != TaskKind::kText && !outcome.scores.contains("reward")) {  // no reward says what is correct
    json["correct"] = outcome.correct;
  }
  if (kind == TaskKind::kPreference && !outcome.generated.empty()) {
    json["response"] = response_of(outcome, kind);
  } else if (!outcome.answer.empty() && outcome.answer != outcome.text) {
    json["answer"] = outcome.answer;
  }
  if (outcome.tokens > 0) {
    json["logprob"] = outcome.logprob;
    json["tokens"] = outcome.tokens;
  }
  if (!outcome.choice_logprobs.empty()) {
    json["choice_logprobs"] = outcome.choice_logprobs;
  }
  if (outcome.is_cut_off) {
    json["cut_off"] = true;
  }
  for (const FieldOutcome& field : outcome.fields) {
    if (field.expected != field.predicted) {
      json["wrong_fields"].push_back({{"name", field.name}, {"expected", field.expected}, {"predicted", field.predicted}});
    }
  }
  json["scores"] = outcome.scores;
  return json;
}

ResultJson coverage_json(std::span<const Outcome> outcomes, const ReportedConfidence& reported,
                         std::span<const std::int64_t> inputs) {
  ResultJson json = {{"calibration_examples", reported.calibration.examples()}, {"cross_fitted", reported.cross_fitted}};
  for (const Coverage& row : accuracy_by_coverage(outcomes, reported.as_predicted, inputs)) {
    json["coverage"].push_back({{"threshold", row.threshold},
                                {"count", row.count},
                                {"correct", row.correct},
                                {"interval", interval_json(row.interval)},
                                {"mean_confidence", row.mean_confidence}});
  }
  if (const std::optional<Separation> separation = separation_of(outcomes, reported.as_predicted, inputs)) {
    json["auroc"] = separation->auroc;
  }
  if (const std::string warning = separation_warning(outcomes, reported.as_predicted, inputs); !warning.empty()) {
    json["warning"] = warning;
  }
  return json;
}

void add_confidence_json(const Confidence& confidence, ResultJson& output) {
  output["confidence"] = confidence.response;
  for (const FieldConfidence& field : confidence.fields) {
    output["field_confidence"][field.name] = field.value;
  }
}

ResultJson details_json(const Scoreboard& board) {
  ResultJson json = {{"summary", summary_json(board)}};
  if (board.details.compares_with_base || board.details.are_rivals || board.details.beside_start != nullptr) {
    json["verdict"] = verdict_text(board);
    json["advice"] = board.details.advice;
  }
  if (const std::optional<Metric> nearest =
          board.metric_of(board.details.nearest.outcomes, board.models.front().metrics.at(0).name)) {
    json["nearest_baseline"] = {{"training_examples", board.details.nearest.training_examples},
                                {"metrics", metrics_json({&*nearest, 1})}};
  }
  if (!board.inputs.empty()) {
    json["distinct_inputs"] = std::ranges::max(board.inputs) + 1;
  }
  if (board.details.are_rivals) {
    const std::vector<std::size_t> order = board.ranking();
    json["best"] = change_json({{"model", order.at(0)}, {"second", order.at(1)}}, board.deciding_change(order[1], order[0]));
  }
  if (board.details.general.were_asked()) {
    json["general_questions"] = general_answers_json(board.details.general);
  }
  if (board.table != nullptr) {
    json["declared_kinds"] = forgiving_kinds(board.table->table);
  }
  if (board.details.judgement != nullptr) {
    json["judge"] = board.details.judgement->json();
  }
  if (!board.details.caveats.empty()) {
    json["caveats"] = board.details.caveats;
  }
  json["scorers"] = board.details.scorers;
  json["is_prose"] = board.is_prose();
  return json;
}

std::string example_line(const Scoreboard& board, std::size_t example) {
  const Outcome& first = board.models.front().outcomes[example];
  ResultJson json = {{"index", first.index}, {"prompt", first.question}};
  for (const Picture& picture : pictures_in(first.question)) {
    if (const std::string path = with_picture_paths(picture.tag()); path != picture.tag()) {
      json["pictures"][picture.tag()] = path;
    }
  }
  if (board.kind != TaskKind::kText) {
    json["reference"] = first.reference;
  }
  if (board.kind == TaskKind::kMultipleChoice || board.kind == TaskKind::kPreference) {
    json["choices"] = first.choices;
  }
  for (const ModelResults& model : board.models) {
    json["outputs"].push_back(output_json(model.outcomes[example], board.kind));
  }
  for (const auto& [model, reported] : board.details.confidence) {
    add_confidence_json(reported.confidences.at(example), json["outputs"][model]);
  }
  for (std::size_t model = 0; board.details.judgement != nullptr && model < board.models.size(); ++model) {
    if (const std::vector<std::string> reasons = board.details.judgement->reasons(model, example); !reasons.empty()) {
      json["outputs"][model]["judge_reasons"] = reasons;
    }
  }
  if (!board.inputs.empty()) {
    json["input"] = board.inputs[example];
  }
  if (example < board.details.records.size() && is_valid_json(board.details.records[example].used)) {
    const SourceRecord& record = board.details.records[example];
    json["columns"] = parse_ordered_json(record.used);
    if (record.row > 0) {
      json["row"] = record.row;
    }
  }
  return json_text(json);
}

}  // namespace

nlohmann::ordered_json metrics_json(std::span<const Metric> metrics) {
  ResultJson json = ResultJson::object();
  for (const Metric& metric : metrics) {
    json[metric.name] = {{"value", metric.value},
                         {"stderr", metric.standard_error()},
                         {"higher_is_better", metric.higher_is_better()},
                         {"is_fraction", metric.is_fraction},
                         {"interval", interval_json(metric.interval())}};
    if (const std::optional<std::int64_t> count = metric.count()) {
      json[metric.name]["count"] = *count;
    }
    if (!metric.is_fraction && is_shown_in_percent(metric)) {
      json[metric.name]["in_percent"] = true;
    }
  }
  return json;
}

void Results::add(std::string name, const Task& task, std::vector<Outcome> outcomes) {
  if (models_.empty()) {
    kind_ = task.kind;
    dataset_ = task.dataset;
    has_literal_references_ = task.has_literal_references;
    inputs_ = task.size == std::ssize(outcomes) ? repeated_inputs(task) : std::vector<std::int64_t>();
  } else if (task.kind != kind_ || outcomes.size() != models_.front().outcomes.size()) {
    fail("{} and {} were given different examples, so they cannot be compared", models_.front().name, name);
  }
  if (kind_ == TaskKind::kPreference && !models_.empty()) {
    ModelResults& baseline = models_.front();
    add_reward_accuracy(outcomes, baseline.outcomes);
    add_reward_accuracy(baseline.outcomes, baseline.outcomes);
    baseline.metrics = compute_metrics(task, baseline.outcomes);
    count_by_input(baseline.metrics, inputs_);
  }
  std::vector<Metric> metrics = compute_metrics(task, outcomes);
  count_by_input(metrics, inputs_);
  grade_by_number(outcomes, metrics);
  table_ = task.table;
  std::optional<ResponseChecks> checks = check_responses(task, outcomes, inputs_);
  checks_.push_back(checks ? std::make_shared<const ResponseChecks>(std::move(*checks)) : nullptr);
  models_.push_back({.name = std::move(name), .outcomes = std::move(outcomes), .metrics = std::move(metrics)});
  keep_common_metrics(models_);
}

void Results::lead_with_exact_match() {
  if (table_ != nullptr && is_all_declared_prose(table_->table)) {
    return;
  }
  for (ModelResults& model : models_) {
    prefer_exact_match(model.metrics);
  }
}

const ResultDetails& Results::details() const {
  static const ResultDetails none;
  return details_ ? *details_ : none;
}

void Results::set_details(ResultDetails details) {
  if (!lead_with(models_, kind_, details.main_metric) && models_.size() > 1) {
    lead_with(models_, kind_, choose_main_metric(scoreboard()));
  }
  for (Metric& metric : models_.empty() ? std::span<Metric>() : std::span(models_.front().metrics)) {
    if (metric.name == kWinRate && models_.size() > 1) {  // it ties with itself
      metric.own_interval = Interval{.low = metric.value, .high = metric.value};
    }
  }
  // reward_accuracy compares a model with the first, and so cannot rank two others. Their margins differ by the same from any.
  for (ModelResults& model : models_) {
    std::erase_if(model.metrics, [this](const Metric& metric) { return models_.size() > 2 && metric.name == "reward_accuracy"; });
  }
  details_ = std::make_shared<const ResultDetails>(std::move(details));
}

Scoreboard Results::scoreboard() const {
  return {.kind = kind_, .models = models_, .checks = checks_, .inputs = inputs_, .table = table_.get(), .details = details()};
}

std::string Results::verdict() const {
  return verdict_text(scoreboard());
}

void Results::write(const std::filesystem::path& folder, std::optional<std::int64_t> step) const {
  const Scoreboard board = scoreboard();
  const ModelResults& baseline = models_.at(0);
  if (table_ != nullptr && details().records.size() == baseline.outcomes.size()) {
    const std::size_t model = board.judged_model();
    const auto confidences =
        details().confidence.contains(model) ? details().confidence.at(model).confidences : std::vector<Confidence>();
    write_mistakes(folder, table_->table, models_[model].outcomes, confidences, details().records);
  }
  ResultJson json = {{"version", 1},
                     {"task", name_of(kind_)},
                     {"dataset", dataset_},
                     {"examples", baseline.outcomes.size()},
                     {"primary", baseline.metrics.at(0).name},
                     {"models", ResultJson::array()},
                     {"comparisons", ResultJson::array()}};
  if (kind_ == TaskKind::kLabels) {
    json["majority_baseline"] = majority_json(baseline.outcomes);
  }
  if (step) {
    json["step"] = *step;
  }
  for (std::size_t model = 0; model < models_.size(); ++model) {
    json["models"].push_back(model_json(models_[model], kind_));
    if (checks_[model] != nullptr) {
      json["models"].back().update(checks_json(*checks_[model], kind_));
    }
    for (std::size_t metric = 0; model > 0 && metric < baseline.metrics.size(); ++metric) {
      if (is_comparable(baseline.metrics[metric].name, baseline, models_[model])) {
        json["comparisons"].push_back(change_json({{"baseline", 0}, {"model", model}}, board.change(0, model, metric)));
      }
    }
  }
  for (const auto& [model, reported] : details().confidence) {
    json["models"][model]["confidence"] = coverage_json(models_.at(model).outcomes, reported, inputs_);
  }
  for (const auto& [model, precision] : details().precisions) {
    json["models"][model]["dtype"] = precision;
  }
  json.update(details_json(board));
  const auto write_examples = [&](FileWriter& file) {
    for (std::size_t example = 0; example < baseline.outcomes.size(); ++example) {
      file.write(example_line(board, example));
    }
  };
  const auto write_both = [&] {
    retry_storage([&] { write_file_atomically(folder / "examples.jsonl", write_examples); });
    write_file_atomically(folder / "results.json", json_text(json, 2));
  };
  if (path_exists(folder / "examples.jsonl")) {
    write_both();
  } else {
    write_or_remove(folder / "examples.jsonl", write_both);  // alone, it would be taken for a file of the user's
  }
}

}  // namespace rhea
