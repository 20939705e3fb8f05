#include "rhea/finetune/export/export_run.h"

#include "rhea/checkpoint/step_folders.h"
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
#include "rhea/train/builders/dataset.h"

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
  const FinetuneConfig trained = read_finetune_config(run);
  const ScoringConfig& scoring = trained.eval;
  static_cast<ScoringConfig&>(config.eval) = scoring;
  config.eval.models = {run.string()};
  config.eval.with_base = false;
  config.dataset.cache_folder = cache_folder_of(run);
  return std::move(build_candidates(config).front());
}

// A paired test detects even a loss that is a thousandth higher, which nobody would notice.
bool is_noticeably_worse(const Metric& before, const Metric& after) {
  const double negligible = std::max(0.02 * std::abs(before.value), 0.005);
  const Difference difference = paired_difference(before, after);
  const bool is_worse = !difference.is_within_noise && (difference.value > 0) != before.higher_is_better();
  return is_worse && (before.is_fraction || std::abs(difference.value) > negligible);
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
    if (!name.starts_with("reward") && (indices.empty() || name == "loss" || name == "chosen_loss")) {
      indices.push_back(i);
    }
  }
  return indices;
}

std::optional<std::string> find_degradation(const ModelResults& reference, const ModelResults& exported) {
  for (const std::size_t i : telling_metrics(reference.metrics)) {
    const Metric& before = reference.metrics[i];
    const Metric& after = exported.metrics.at(i);
    if (is_noticeably_worse(before, after)) {
      return fmt::format("{} {} from {} to {}", before.name, before.higher_is_better() ? "falls" : "rises",
                         short_metric_text(before), short_metric_text(after));
    }
  }
  return std::nullopt;
}

void print_export_scores(const Results& results, const Task& task) {
  std::string text = fmt::format("On {} held-out examples:\n", task.size);
  for (const std::size_t i : telling_metrics(results.models().front().metrics)) {
    for (const ModelResults& model : results.models()) {
      text += fmt::format("  {} of {}: {}\n", model.metrics.at(i).name, model.name, metric_text(model.metrics.at(i)));
    }
  }
  print_wrapped(text);
}

// A file that has changed or moved since the run may hold its held-out examples elsewhere.
Task only_trained_examples(Task task, std::vector<bool> is_trained, bool expects_all) {
  constexpr double kUsual = 0.95;  // overlong examples may have been dropped
  const std::int64_t count = std::ranges::count(is_trained, true);
  if (expects_all && static_cast<double>(count) < kUsual * static_cast<double>(task.size)) {
    log_warning("the run was trained on only {} of {} training examples in {}. If that has changed, the scores may mislead",
                count, task.size, task.dataset);
  }
  if (2 * count < task.size) {
    return task;  // this is other data
  }
  is_trained.flip();
  return without_examples(std::move(task), is_trained);
}

Task task_of_file(const std::string& model, const std::string& path, const std::string& cache_folder, const BuildTask& build) {
  EvalConfig config;
  config.eval.models = {model};
  config.dataset.path = {path};
  config.dataset.cache_folder = cache_folder;
  try {
    return build(config_of_each_model(config).front());
  } catch (const Error& error) {
    fail_usage("{}\n--calibration takes no dataset settings, only chats, the columns prompt and response, or text", error.what());
  }
}

}  // namespace

std::optional<fs::path> finetune_run_of(const fs::path& model) {
  if (!fs::is_directory(model)) {
    return std::nullopt;
  }
  if (is_finetune_run(model)) {
    return model;
  }
  if (const std::vector<std::int64_t> steps = list_complete_steps(model); !steps.empty()) {  // checkpoint/ or best/
    return finetune_run_of(model / step_folder_name(steps.back()));
  }
  const fs::path result = fs::canonical(model);
  const bool is_result = result.filename() == "adapter" || result.filename() == "model";
  return is_result && is_finetune_run(result.parent_path()) ? std::optional(result.parent_path()) : std::nullopt;
}

Task calibration_task(const Pretrained& source, const Tokenizer& tokenizer, const std::optional<fs::path>& run,
                      const std::string& data_path) {
  const BuildTask build = [&](EvalConfig config) {
    if (!mixes_chats_and_text(config.dataset) && config.dataset.column_map.empty()) {
      config.dataset = resolve_format(config.dataset);  // which would be logged each time
    }
    return build_task(with_prompt_of_finetune(config, source, {source}), source, tokenizer);
  };
  const std::string cache = cache_folder_of(run);
  if (!run) {
    return task_of_file(source.name, data_path, cache, build);
  }
  Task task = data_path.empty() ? training_task(*run, build, cache) : task_of_file(run->string(), data_path, cache, build);
  const auto is_trained = find_trained_examples(*run, task, tokenizer, build, cache);
  return is_trained ? only_trained_examples(std::move(task), *is_trained, /*expects_all=*/data_path.empty()) : task;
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
