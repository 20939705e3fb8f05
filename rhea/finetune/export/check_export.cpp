// Scores a quantized export beside the model that it was made from, on the run's held-out examples.
//
// The check compares the task's first metric, or a GRPO run's reward, and the loss.
//
//   failed        one is worse beyond noise and beyond its tolerance
//   not checked   there are fewer than 6 examples, one is worse by 25 % and 0.1 yet within noise, the data is gone,
//                 or prompts without answers earn no reward or need a reward program
//   passed        otherwise
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/log_details.h"
#include "rhea/data/table/table_dataset.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/comparison/comparison.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/scoreboard.h"
#include "rhea/finetune/export/calibration_data.h"
#include "rhea/finetune/export/quantized_export.h"
#include "rhea/finetune/score_models.h"
#include "rhea/metrics/significance.h"
#include "rhea/pretrained/gguf/gguf_model.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

EvalConfig config_of_check(const DescribedModel& original) {
  const Description& trained = original.description;
  EvalConfig config;
  static_cast<ScoringConfig&>(config.eval) = load_comparison(original).scoring;
  config.eval.models = {trained.run.string()};
  config.eval.with_base = false;
  config.dataset.cache_folder = cache_folder_of(trained);
  return config;
}

Results score_export(const DescribedModel& original, const WrittenExport& gguf, bool constrains_export = true) {
  const EvalConfig config = config_of_check(original);
  std::vector<Candidate> candidates = build_candidates(config, {original});
  candidates.front().name = original.source.name;
  candidates.push_back({.name = gguf.name,
                        .source = open_gguf(gguf.path),
                        .tokenizer = load_tokenizer(original.source.tokenizer),
                        .task = constrains_export ? candidates.front().task : without_constraints(candidates.front().task)});
  return score_models(config, candidates, World({.device = "cpu"}));
}

std::string short_metric_text(const Metric& metric) {
  return metric.is_fraction ? fmt::format("{:.1f} %", 100 * metric.value) : fmt::format("{:.4g}", metric.value);
}

// Returns the indices of the headline metric and of the loss, which needs fewer examples to tell. DPO's rewards are relative to
// the first model, so they say nothing here.
std::vector<std::size_t> telling_metrics(const std::vector<Metric>& metrics) {
  std::vector<std::size_t> indices;
  for (std::size_t i = 0; i < metrics.size(); ++i) {
    const std::string& name = metrics[i].name;
    if (!name.starts_with("reward_") && (indices.empty() || name.ends_with("loss"))) {
      indices.push_back(i);
    }
  }
  return indices;
}

ExportCheck compare_metric(const MetricChange& tested) {
  const Metric& before = *tested.before;
  const Metric& after = *tested.after;
  const double worsening = before.higher_is_better() ? -tested.difference.value : tested.difference.value;
  const double large = std::max(0.25 * std::abs(before.value), 0.1);
  const std::string change =
      fmt::format("{} goes from {} to {}", before.name, short_metric_text(before), short_metric_text(after));
  if (tested.with_tolerance().trend == Trend::kWorse) {
    return {.status = ExportCheck::Status::kFailed, .reason = change};
  }
  if (std::ssize(before.deviations) < kFewestForSignTest || worsening > large) {
    return {.status = ExportCheck::Status::kNotChecked, .reason = change + ", but there are too few examples to tell"};
  }
  return {};
}

ExportCheck compare_with_export(const Scoreboard& board) {
  const ModelResults& original = board.models.front();
  const ModelResults& exported = board.models.back();
  std::string text = fmt::format("On {} held-out examples:\n", original.outcomes.size());
  ExportCheck worst;
  if (original.metrics.size() == 1 && original.metrics.front().value == 0) {
    worst = {.status = ExportCheck::Status::kNotChecked, .reason = "the unquantized model earns no reward to compare with"};
  }
  for (const std::size_t i : telling_metrics(original.metrics)) {
    for (const ModelResults* model : {&original, &exported}) {
      text += fmt::format("  {} of {}: {}\n", model->metrics.at(i).name, model->name, metric_text(model->metrics.at(i)));
    }
    const ExportCheck check = compare_metric(board.change(0, 1, i));
    worst = std::ranges::max(worst, check, {}, &ExportCheck::status);
  }
  print_wrapped(text);
  return worst;
}

}  // namespace

std::vector<std::int64_t> ends_of_held_out(const DescribedModel& original, std::int64_t count) {
  const auto candidates = build_candidates(config_of_check(original), {original});  // they own the task's tokenizer
  return ends_of_examples(candidates.front().task, count);
}

ExportCheck check_export(const DescribedModel& original, const WrittenExport& gguf) {
  try {
    const Results results = score_export(original, gguf);
    return compare_with_export(results.scoreboard());
  } catch (const InputError& error) {
    return {.status = ExportCheck::Status::kNotChecked, .reason = error.what()};
  }
}

void describe_table_export(const DescribedModel& original, const WrittenExport& gguf, bool evaluates) {
  const Description& trained = original.description;
  const std::optional<TableSpec> table = trained_table(trained.dataset);
  if (!table) {
    return;
  }
  const std::string layout = table_prompt_layout(trained.dataset);
  const bool is_classifier = table->is_of_classifier();  // gets no Modelfile, so Ollama may lack its prompt
  print_wrapped(fmt::format("In {}, send each row as the only message of a new chat, at temperature 0: {}. {} no confidence.\n",
                            is_classifier ? "llama.cpp" : "Ollama and llama.cpp",
                            layout.empty() ? fmt::format("the text of its column {:?}", table->inputs.front())
                                           : fmt::format("{:?}, without empty cells", layout),
                            is_classifier ? "It gives" : "They give"));
  if (table->outputs.size() > 1 && !table->writes_lines) {
    print_unwrapped(
        fmt::format("Give this as Ollama's format or llama.cpp's json_schema:\n{}\n", table_spec_response_schema(*table)));
  }
  if (!evaluates || trained.run.empty() || !is_table(trained.dataset) || is_classifier) {
    return;
  }
  try {
    const Results results = score_export(original, gguf, /*constrains_export=*/false);
    const Metric& own = results.models().front().metrics.front();
    print_wrapped(fmt::format("On the held-out rows, {} is {} in Rhea, and {} for {} without any constraint.\n", own.name,
                              metric_text(own), metric_text(results.models().back().metrics.front()), gguf.name));
  } catch (const InputError& error) {
    log_info("{} was not scored without constraints: {}", gguf.name, error.what());
  }
}

}  // namespace rhea
