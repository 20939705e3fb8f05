#include "rhea/finetune/export/export_run.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/run_data.h"
#include "rhea/eval/run_settings.h"
#include "rhea/eval/scores/results.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/finetune_run.h"
#include "rhea/pretrained/gguf/gguf_model.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

namespace fs = std::filesystem;

// The run's cache has the data tokenized already.
std::string cache_folder_of(const std::optional<fs::path>& run) {
  const std::string own = run ? read_finetune_config(*run).dataset.cache_folder : "";
  return fs::is_directory(own) ? own : DatasetConfig().cache_folder;
}

Candidate held_out_candidate(const fs::path& run) {
  EvalConfig config;
  static_cast<ScoringConfig&>(config.eval) = read_finetune_config(run).eval;
  config.eval.models = {run.string()};
  config.eval.with_base = false;
  config.dataset.cache_folder = cache_folder_of(run);
  return std::move(build_candidates(config).front());
}

// A paired test detects even a loss that is a thousandth higher, which nobody would notice.
bool is_noticeably_worse(const Metric& before, const Metric& after) {
  constexpr double kNegligible = 0.02;
  const Difference difference = paired_difference(before, after);
  const bool is_worse = !difference.is_within_noise && (difference.value > 0) != before.higher_is_better();
  return is_worse && (before.is_fraction || std::abs(difference.value) > kNegligible * std::abs(before.value));
}

std::string short_metric_text(const Metric& metric) {
  return metric.is_fraction ? fmt::format("{:.1f} %", 100 * metric.value) : fmt::format("{:.4g}", metric.value);
}

// Looks at the headline metric, and at the loss, which needs fewer examples to tell.
std::optional<std::string> find_degradation(const ModelResults& reference, const ModelResults& exported) {
  for (std::size_t i = 0; i < reference.metrics.size(); ++i) {
    const Metric& before = reference.metrics[i];
    const Metric& after = exported.metrics.at(i);
    if ((i == 0 || before.name == "loss") && is_noticeably_worse(before, after)) {
      return fmt::format("{} {} from {} to {}", before.name, before.higher_is_better() ? "falls" : "rises",
                         short_metric_text(before), short_metric_text(after));
    }
  }
  return std::nullopt;
}

void print_export_scores(const Results& results, const Task& task) {
  const ModelResults& reference = results.models().front();
  const ModelResults& exported = results.models().back();
  std::string text = fmt::format("On {} held-out examples, {} beside {}:\n", task.size, exported.name, reference.name);
  for (std::size_t i = 0; i < reference.metrics.size(); ++i) {
    const Metric& before = reference.metrics[i];
    if (i == 0 || before.name == "loss") {
      text += fmt::format("  {} {} against {}\n", before.name, metric_text(exported.metrics.at(i)), metric_text(before));
    }
  }
  print_wrapped(text);
}

}  // namespace

std::optional<fs::path> finetune_run_of(const fs::path& model) {
  if (!fs::is_directory(model)) {
    return std::nullopt;
  }
  if (is_finetune_run(model)) {
    return model;
  }
  const fs::path result = fs::canonical(model);
  const bool is_result = result.filename() == "adapter" || result.filename() == "model";
  return is_result && is_finetune_run(result.parent_path()) ? std::optional(result.parent_path()) : std::nullopt;
}

Task calibration_task(const Pretrained& source, const Tokenizer& tokenizer, const std::optional<fs::path>& run,
                      const std::string& data_path) {
  const BuildTask build = [&](const EvalConfig& config) {
    return build_task(with_prompt_of_finetune(config, source, {source}), source, tokenizer);
  };
  if (run && data_path.empty()) {
    return training_task(*run, build, cache_folder_of(run));
  }
  EvalConfig config;
  config.eval.models = {run.value_or(source.name).string()};
  config.dataset.path = {data_path};
  config.dataset.cache_folder = cache_folder_of(run);
  return build(config_of_each_model(config).front());
}

std::optional<std::string> score_export(const Pretrained& source, const fs::path& run, const fs::path& gguf) {
  const World world({.device = "cpu"});
  const Candidate held_out = held_out_candidate(run);
  Results results;
  for (const auto& [name, scored] : {std::pair(source.name, source), std::pair(gguf.string(), open_gguf(gguf))}) {
    const auto model = load_model(scored, at::kFloat, at::kCPU);
    auto outcomes = run_task(*model, *held_out.tokenizer, held_out.task, world.group(), {.title = "scoring " + name});
    if (!outcomes) {
      fail("the evaluation was interrupted");
    }
    results.add(name, held_out.task, std::move(*outcomes));
  }
  print_export_scores(results, held_out.task);
  return find_degradation(results.models().front(), results.models().back());
}

}  // namespace rhea
