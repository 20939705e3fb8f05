#include "rhea/finetune/selection/evaluator.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/hash.h"
#include "rhea/core/log.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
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

bool has_metric(const std::string& name, TaskKind kind) {
  if (kind == TaskKind::kPreference) {
    return name == "reward_accuracy" || name == "accuracy";
  }
  if (name == "reward_accuracy") {
    return false;
  }
  return name == "loss" || kind == (name == "accuracy" ? TaskKind::kLabels : TaskKind::kGeneration);
}

std::string selection_metric(const std::string& asked, TaskKind kind, const ExtraScores& extra) {
  if (extra.teacher != nullptr && (asked == "auto" || asked == "kl")) {
    return "kl";
  }
  if (extra.add_rewards && (asked == "auto" || asked == "reward")) {
    return "reward";
  }
  if (asked == "auto") {
    return kind == TaskKind::kPreference ? "reward_accuracy" : has_metric("accuracy", kind) ? "accuracy" : "loss";
  }
  if (asked == "kl" || asked == "reward") {
    fail_usage("eval.metric = {} exists only in rhea {}", asked, asked == "kl" ? "distill" : "grpo");
  }
  if (!has_metric(asked, kind)) {
    fail_usage("eval.metric = {}: the validation set is scored as {}, which has no such metric. Change eval.metric or eval.kind",
               asked, name_of(kind));
  }
  return asked;
}

// The last weights of a run that stopped early are known to be worse than the best.
EvaluatorConfig with_implied_settings(EvaluatorConfig config) {
  config.keep_best = config.keep_best || config.patience > 0;
  return config;
}

// Without eval.freq, the loss is measured once at this step, to tell at the end whether it was still falling.
std::int64_t probe_step(std::int64_t last_step) {
  return 2 * last_step / 3;
}

}  // namespace

Evaluator::Evaluator(EvaluatorConfig config, Task task, RunContext& run, ExtraScores extra)
    : config_(with_implied_settings(std::move(config))),
      task_(std::move(task)),
      run_(&run),
      extra_(std::move(extra)),
      folder_(run.config.job.dump_folder),
      examples_(hash_of_examples(task_, run.config.training.seq_len)),
      metric_(selection_metric(config_.metric, task_.kind, extra_)),
      history_(folder_ / "eval" / "history.jsonl", run.state.progress.step, examples_, run.world.rank() == 0),
      best_(resume_best()) {}

// best/ holds its own scores: it may be newer than the checkpoint that the run resumes from. Weights that were scored on other
// examples, or after the step that the run was rolled back to, are set aside.
std::optional<EvalEntry> Evaluator::resume_best() {
  const std::int64_t rollback = run_->config.checkpoint.load_step;
  std::optional<EvalEntry> best;
  std::vector<std::filesystem::path> outdated;
  for (const std::int64_t step : config_.keep_best ? list_complete_steps(folder_ / "best") : std::vector<std::int64_t>()) {
    const std::filesystem::path path = folder_ / "best" / step_folder_name(step);
    const auto entry = parse_eval_entry(read_file(path / kBestScoresName));
    if (!entry || entry->examples != examples_ || (rollback == run_->state.progress.step && step > rollback)) {
      outdated.push_back(path);
    } else if (!best || entry->is_better_than(*best, metric_)) {
      best = entry;
    }
  }
  run_->world.wait_for_all();  // every rank has read these and the history before rank 0 changes them
  for (const std::filesystem::path& path : run_->world.rank() == 0 ? outdated : decltype(outdated)()) {
    std::filesystem::path aside = path;
    while (std::filesystem::exists(aside)) {
      aside += ".earlier";
    }
    std::filesystem::rename(path, aside);
    log_warning("the best weights so far do not compare with this run's evaluations any more; they are now in {}",
                aside.string());
  }
  return best;
}

std::optional<std::vector<Outcome>> Evaluator::outcomes_of(Model& model, const std::string& title, bool generates) {
  constexpr std::int64_t kCachedSequences = 8;  // take less memory than the activations of one sequence in training
  if (&model == &run_->state.model) {
    gather_weights(run_->layout);
  }
  auto outcomes = run_task(model, run_->tokenizer, task_, *run_->layout.ranks,
                           {.batch_size = config_.batch_size,
                            .cache_tokens = kCachedSequences * run_->config.training.seq_len,
                            .generates = generates,
                            .title = "evaluating " + title,
                            .teacher = extra_.teacher});
  if (outcomes && extra_.add_rewards) {
    extra_.add_rewards(task_, *outcomes);
  }
  return outcomes;
}

void Evaluator::score_reference(Model& base) {
  const double start = monotonic_seconds();
  reference_ = outcomes_of(base, "the base model");
  run_->state.progress.stopped = run_->state.progress.stopped || !reference_;
  run_->log.exclude(monotonic_seconds() - start);
}

std::optional<EvalEntry> Evaluator::evaluate_step(bool generates) {
  const std::int64_t step = run_->state.progress.step;
  const double start = monotonic_seconds();
  auto outcomes = outcomes_of(run_->state.model, fmt::format("step {}", step), generates);
  if (!outcomes) {
    return std::nullopt;
  }
  if (reference_) {
    add_reward_accuracy(*outcomes, *reference_);
  }
  const std::vector<Metric> metrics = compute_metrics(task_.kind, *outcomes);
  std::string line = fmt::format("eval step: {:2}", step);
  for (const Metric& metric : metrics) {
    line += fmt::format("  {}: {}", metric.name, metric_text(metric));
  }
  log_info("{}", line);
  EvalEntry entry = make_eval_entry(step, examples_, metrics);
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
  const bool is_due =
      is_periodic ? progress.step % config_.freq == 0 : trains_on_loss() && probe > 0 && progress.step >= probe && !has_probed;
  if (progress.step == 0 || progress.stopped || !is_due) {
    return;
  }
  if (!history_.entries().contains(progress.step)) {
    progress.stopped = !evaluate_step(/*generates=*/is_periodic);
  }
  progress.stopped_early = config_.patience > 0 && history_.evaluations_since_best(metric_, config_.freq) >= config_.patience;
}

bool Evaluator::select_result() {
  const std::int64_t last_step = run_->state.progress.step;
  if (run_->world.rank() == 0) {
    std::filesystem::remove(folder_ / "eval" / "results.json");  // of an earlier end of this run
  }
  if (latest_step_ != last_step && !evaluate_step(/*generates=*/true)) {
    latest_.reset();
  } else if (best_ && best_->step != last_step) {
    latest_step_ = best_->step;
    log_info("step {} had the best {}: the results are written from its weights", latest_step_, metric_);
    restore_model(run_->state, folder_ / "best" / step_folder_name(latest_step_));
    latest_ = outcomes_of(run_->state.model, fmt::format("step {}", latest_step_));
  }
  return latest_.has_value();
}

std::string Evaluator::compare_with(Model& base) {
  const auto before = reference_ ? reference_ : outcomes_of(base, "the base model");
  if (!latest_ || !before) {
    return fmt::format("\nThe model is saved, but its evaluation was interrupted. To score it: rhea eval {} dataset.path=FILE\n",
                       folder_.string());
  }
  Results results;
  results.add("base", task_, *before);
  results.add("tuned", task_, *latest_);
  history_.add(make_eval_entry(0, examples_, results.models().front().metrics));
  if (run_->world.rank() == 0) {
    results.write(folder_ / "eval", latest_step_);
  }
  constexpr std::int64_t kFewExamples = 30;
  const bool has_few = task_.size < kFewExamples && task_.size != config_.max_examples && task_.kind != TaskKind::kText;
  return results.table() +
         (has_few ? "\nSo few examples show only large differences. For more, set validation.share or validation.path.\n" : "") +
         advice(latest_step_);
}

bool Evaluator::trains_on_loss() const {
  return extra_.teacher == nullptr && !extra_.add_rewards && task_.kind != TaskKind::kPreference;
}

std::string Evaluator::advice(std::int64_t result_step) const {
  constexpr double kStillFalling = 0.95, kRising = 1.05;
  const std::int64_t last_step = run_->state.progress.step, epochs = run_->state.loader.options().epochs;
  std::string report = fmt::format("\nFor curves and examples: rhea report {}\n", folder_.string());
  const auto distance = [&](const auto& entry) { return std::abs(entry.first - probe_step(last_step)); };
  const auto &earlier = *std::ranges::min_element(history_.entries(), {}, distance), &last = *history_.entries().rbegin();
  if (!trains_on_loss() || result_step != last_step || earlier.first == 0 || !earlier.second.values.contains("loss") ||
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

}  // namespace rhea
