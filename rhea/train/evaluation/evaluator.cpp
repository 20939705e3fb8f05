#include "rhea/train/evaluation/evaluator.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/finetune_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/train/answers.h"
#include "rhea/train/run/bookkeeping.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr const char* kBestScoresName = "scores.json";

std::string hash_of_examples(const Task& task, std::int64_t context) {
  std::string hashes = fmt::format("{} {}", name_of(task.kind), task.constrain);
  for (std::int64_t i = 0; i < task.size; ++i) {
    for (const Continuation& scored : task.example(i, context).scored) {
      hashes += std::to_string(xxh64(fmt::to_string(fmt::join(scored.tokens, " "))));
    }
  }
  return fmt::format("{:016x}", xxh64(hashes));
}

std::string selection_metric(const std::string& asked, TaskKind kind) {
  if (asked == "auto") {
    return kind == TaskKind::kLabels ? "accuracy" : "loss";
  }
  if (asked != "loss" && kind != (asked == "accuracy" ? TaskKind::kLabels : TaskKind::kGeneration)) {
    fail_usage("eval.metric = {}: the validation set is scored as {}, which has no such metric. Change eval.metric or eval.kind",
               asked, name_of(kind));
  }
  return asked;
}

// Without eval.freq, the loss is measured once at this step, to tell at the end whether it was still falling.
std::int64_t probe_step(std::int64_t last_step) {
  return 2 * last_step / 3;
}

}  // namespace

Evaluator::Evaluator(EvaluatorConfig config, Task task, RunContext& run)
    : config_(std::move(config)),
      task_(std::move(task)),
      run_(&run),
      folder_(run.config.job.dump_folder),
      examples_(hash_of_examples(task_, run.config.training.seq_len)),
      metric_(selection_metric(config_.metric, task_.kind)),
      history_(folder_ / "eval" / "history.jsonl", run.state.progress.step, examples_, run.world.rank() == 0),
      best_(read_best()) {}

// best/ holds its own scores: it may be newer than the checkpoint that the run resumes from.
std::optional<EvalEntry> Evaluator::read_best() const {
  std::optional<EvalEntry> best;
  for (const std::int64_t step : list_complete_steps(folder_ / "best")) {
    const auto entry = parse_eval_entry(read_file(folder_ / "best" / step_folder_name(step) / kBestScoresName));
    if (config_.keep_best && entry && entry->examples == examples_ && (!best || entry->is_better_than(*best, metric_))) {
      best = entry;
    }
  }
  return best;
}

std::optional<std::vector<Outcome>> Evaluator::outcomes_of(Model& model, const std::string& title, bool generates) {
  gather_weights(run_->layout);
  return run_task(model, run_->tokenizer, task_, *run_->layout.ranks,
                  {.batch_size = config_.batch_size, .generates = generates, .title = "evaluating " + title});
}

std::optional<EvalEntry> Evaluator::evaluate_step(bool generates) {
  const std::int64_t step = run_->state.progress.step;
  const double start = monotonic_seconds();
  auto outcomes = outcomes_of(run_->state.model, fmt::format("step {}", step), generates);
  if (!outcomes) {
    return std::nullopt;
  }
  const std::vector<Metric> metrics = compute_metrics(task_.kind, *outcomes);
  std::string line = fmt::format("eval step: {:2}", step);
  for (const Metric& metric : metrics) {
    line += fmt::format("  {}: {}", metric.name, metric_text(metric));
  }
  log_info("{}", line);
  const EvalEntry entry = make_eval_entry(step, examples_, metrics);
  keep_if_best(entry);
  history_.add(entry);
  latest_ = std::move(outcomes);
  latest_step_ = generates ? step : -1;
  run_->log.exclude(monotonic_seconds() - start);
  return entry;
}

void Evaluator::keep_if_best(const EvalEntry& entry) {
  if (config_.keep_best && (!best_ || entry.is_better_than(*best_, metric_))) {
    run_->checkpointer.save_weights(run_->state, folder_ / "best", {{kBestScoresName, entry.line}});
    best_ = entry;
  }
}

void Evaluator::evaluate_if_due() {
  Progress& progress = run_->state.progress;
  const bool is_periodic = config_.freq > 0;
  const std::int64_t probe = probe_step(progress.planned_steps);  // moves a little, as the length of an epoch is an estimate
  const bool has_probed = history_.entries().upper_bound(probe * 9 / 10) != history_.entries().end();
  const bool is_due = is_periodic ? progress.step % config_.freq == 0 : probe > 0 && progress.step >= probe && !has_probed;
  if (progress.step == 0 || progress.stopped || !is_due) {
    return;
  }
  if (!history_.entries().contains(progress.step)) {
    progress.stopped = !evaluate_step(/*generates=*/is_periodic);
  }
  progress.stopped_early = config_.patience > 0 && history_.evaluations_since_best(metric_, config_.freq) >= config_.patience;
}

std::string Evaluator::finish(const Pretrained& base) {
  Model& model = run_->state.model;
  const std::int64_t last_step = run_->state.progress.step;
  const bool has_scores = latest_step_ == last_step || evaluate_step(/*generates=*/true);
  const std::int64_t step = best_ ? best_->step : last_step;
  if (step != last_step) {
    log_info("step {} had the best {}: the results are written from its weights", step, metric_);
    restore_model(run_->state, folder_ / "best" / step_folder_name(step));
    latest_ = outcomes_of(model, fmt::format("step {}", step));
  }
  const auto before = outcomes_of(*load_untuned(base, model), "the base model");
  if (!has_scores || !latest_ || !before) {
    return {};
  }
  Results results;
  results.add("base", task_, *before);
  results.add("tuned", task_, *latest_);
  history_.add(make_eval_entry(0, examples_, results.models().front().metrics));
  if (run_->world.rank() == 0) {
    results.write(folder_ / "eval", step);
  }
  return results.table() + advice(step);
}

std::string Evaluator::advice(std::int64_t result_step) const {
  constexpr double kStillFalling = 0.95, kRising = 1.05;
  const std::int64_t last_step = run_->state.progress.step, epochs = run_->state.loader.options().epochs;
  const std::string report = fmt::format("\nFor curves and examples: rhea report {}\n", folder_.string());
  const auto distance = [&](const auto& entry) { return std::abs(entry.first - probe_step(last_step)); };
  const auto &earlier = *std::ranges::min_element(history_.entries(), {}, distance), &last = *history_.entries().rbegin();
  if (result_step != last_step || earlier.first == 0 || !earlier.second.values.contains("loss") ||
      !last.second.values.contains("loss")) {
    return report;
  }
  const double before = earlier.second.values.at("loss"), after = last.second.values.at("loss");
  const std::string change = fmt::format("from {:.3f} at step {} to {:.3f} at step {}", before, earlier.first, after, last_step);
  if (after > kRising * before) {
    return fmt::format(
        "\nThe held-out loss rose {}: the model may be overfitting. Try fewer epochs, or eval.freq with eval.keep_best.{}",
        change, report);
  }
  if (after > kStillFalling * before || run_->state.progress.stopped_early) {
    return report;
  }
  const bool ran_all_epochs = run_->state.loader.steps_left() == 0;
  if (!ran_all_epochs && last_step != run_->budget.steps) {
    return fmt::format("\nThe held-out loss was still falling, {}. To train further, raise the limit that ended the run.{}",
                       change, report);
  }
  return fmt::format(
      "\nThe held-out loss was still falling, {}. To train further: rhea resume {} {}{}", change, folder_.string(),
      ran_all_epochs ? fmt::format("dataset.epochs={}", 2 * epochs) : fmt::format("training.steps={}", 2 * last_step), report);
}

std::shared_ptr<Evaluator> build_evaluator(const FinetuneConfig& config, const Pretrained& base, RunContext& run) {
  if (!config.eval.enable || run.validation == nullptr) {
    return nullptr;
  }
  Task task = corpus_task(run.validation->corpora(), run.validation->options(), run.tokenizer, config.eval, base.end_tokens);
  check_generation_settings(task, config.eval);
  if (run.validation->options().effective_split() == Split::kHeldOut) {
    task.dataset = "held out from " + task.dataset;
  }
  auto evaluator = std::make_shared<Evaluator>(config.eval, std::move(task), run);
  run.world.wait_for_all();      // every rank has read the history before rank 0 adds to it
  evaluator->evaluate_if_due();  // the run may have been killed between a checkpoint and its evaluation
  return evaluator;
}

}  // namespace rhea
