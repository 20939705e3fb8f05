#include "rhea/finetune/selection/best_weights.h"

#include "rhea/checkpoint/step_folders.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/error.h"
#include "rhea/core/log_details.h"
#include "rhea/core/process/outcome.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/results.h"
#include "rhea/finetune/selection/length_search.h"
#include "rhea/finetune/selection/reward_floor.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/mirror.h"
#include "rhea/train/run/verify_checkpoints.h"
#include "rhea/train/run_folder.h"

#include <algorithm>

namespace rhea {

BestWeights::BestWeights(HeldOutScorer& scorer, bool searches_length, bool checks_epochs)
    : scorer_(&scorer), training_(&scorer.training()), parts_(scorer.parts()), folder_(training_->job.dump_folder) {
  if (!scorer.task()) {
    return;
  }
  const EvaluatorConfig& config = scorer.config();
  // The last weights of a run that stopped early are not its best.
  keeps_best_ = (config.keep_best && config.freq > 0) || checks_epochs || config.patience > 0;
  task_rule_ = selection_rule(config.metric, *scorer.task(), scorer.metric(), training_->training.seq_len);
  // Training further must not lose the best weights that a search has found.
  const bool has_metric = config.metric != "auto" || !scorer.metric().name.empty();
  ranks_as_search_ = searches_length || (checks_epochs && !has_metric) ||
                     (!training_->training.find_length && !keeps_best_ && has_best_of_search());
  if (ranks_as_search_) {
    task_rule_ = length_search_rule();
    keeps_best_ = training_->checkpoint.enable;
  }
  if (scorer.omitted().any() && config.metric == "auto" && task_rule_.metric.name == "loss") {
    task_rule_ = {.metric = {.name = kValidationLossMetric, .higher_is_better = false}};
  }
}

SelectionRule BestWeights::rule() const {
  const Criterion objective{.name = kObjectiveMetric, .higher_is_better = false};
  return scorer_->selects_by_objective() ? SelectionRule{.metric = objective, .tie_break = objective} : task_rule_;
}

bool BestWeights::starts_new_data() const {
  const StartingPoint& start = parts_.checkpointer.start();
  return !start.checkpoints.empty() && parts_.checkpointer.identity().has_other_data_than(start.checkpoints.front());
}

bool BestWeights::has_best_of_search() const {
  return std::ranges::any_of(list_complete_steps(folder_ / kBestName), [this](std::int64_t step) {
    const std::filesystem::path weights = folder_ / kBestName / step_folder_name(step);
    const auto scores = read_eval_entries(weights / kBestScoresName);
    return !scores.empty() && scores.front().values.contains(kReferenceProbability) &&
           !parts_.checkpointer.identity().has_other_data_than(weights);
  });
}

// Also logs the scores.
EvalEntry BestWeights::entry_of(const ScoredWeights& evaluation) const {
  std::vector<Metric> metrics = compute_metrics(*scorer_->task(), evaluation.outcomes);
  if (ranks_as_search_) {
    metrics.push_back(reference_probability(evaluation.outcomes));
  }
  if (scorer_->omitted().any()) {
    metrics.push_back({.name = kValidationLossMetric, .value = evaluation.validation_loss});
  }
  if (evaluation.objective) {
    metrics.push_back({.name = kObjectiveMetric, .value = *evaluation.objective});
  }
  std::string line = fmt::format("eval step: {:2}", evaluation.step);
  for (const Metric& metric : metrics) {
    line += fmt::format("  {}: {}", metric.name, metric_text(metric));
  }
  log_detail("{}", line);
  return with_reward_floor(make_eval_entry(evaluation.step, scorer_->id(), metrics), evaluation.outcomes);
}

void BestWeights::record(const ScoredWeights& evaluation) {
  const EvalEntry entry = entry_of(evaluation);
  if (keeps_best_ && scorer_->selects_by_objective() && !entry.values.contains(kObjectiveMetric)) {
    warn_about("training", "{} is not finite at step {}, so these weights are not kept as the best", kObjectiveMetric,
               entry.step);
  } else if (keeps_best_ && (!best_ || is_better(entry, *best_, rule()))) {
    keep_as_best(entry);
  }
  add_to_history(entry);
}

void BestWeights::add_to_history(const EvalEntry& entry) {
  insert_entry(history_, entry);
  if (parts_.world.rank() == 0) {
    write_eval_entries(folder_ / kHistoryName, history_);
  }
}

// Saves the weights that the model has now, as those of the entry's step.
void BestWeights::keep_as_best(const EvalEntry& entry) {
  const TrainingState& state = parts_.state;
  Progress progress = state.progress;
  progress.step = entry.step;
  const TrainingState at_that_step{state.model,     state.optimizer, progress,  state.loader,
                                   state.precision, state.guard,     state.base};
  parts_.checkpointer.save_weights(at_that_step, folder_ / kBestName, {{kBestScoresName, entry.line}});
  best_ = entry;
}

void BestWeights::load_weights(const std::filesystem::path& checkpoint) {
  update_mirrors(folder_, checkpoint.lexically_relative(folder_), parts_.world);
  const VerifiedCheckpoint verified = verify_checkpoint(checkpoint, parts_.world, /*model_only=*/true);
  if (!verified.problem.empty()) {
    fail("{}. Restore {}, or delete it to choose among the other weights. Then: rhea resume {}", verified.problem,
         checkpoint.string(), folder_.string());
  }
  restore_model(parts_.state, checkpoint, *verified.index);
  release_weights(parts_.layout);  // no unsharded copy of the former weights may stay
  loaded_checksum_ = weight_checksum(parts_.state.model);
}

bool BestWeights::is_out_of_patience() const {
  const std::int64_t step = parts_.state.progress.step;
  const EvaluatorConfig& config = scorer_->config();
  if (config.patience == 0 || config.freq == 0 || step % config.freq != 0 || find_entry(history_, step) == nullptr) {
    return false;
  }
  return evaluations_since_best(history_, scorer_->id().examples, rule(), config.freq) >= config.patience;
}

void BestWeights::warn_of_lost_best() const {
  SelectionRule without_tie_break = rule();
  without_tie_break.tie_break = rule().metric;
  const EvalEntry* best = &*best_;
  for (const EvalEntry& entry : history_) {
    const bool compares = entry.step > 0 && entry.step != best_->step && entry.examples == scorer_->id().examples;
    if (compares && is_better(entry, *best, without_tie_break)) {
      best = &entry;
    }
  }
  if (best != &*best_) {
    log_warning("step {} had a better {} than step {}, but its weights are no longer on disk", best->step, rule().metric.name,
                best_->step);
  }
}

// What a recipe puts into the model after its last checkpoint, such as an average, yields only to a selection that was asked for.
bool BestWeights::has_weights_of_recipe() {
  const Checkpointer& checkpointer = parts_.checkpointer;
  const EvaluatorConfig& config = scorer_->config();
  const SavedSettings& defaults = checkpointer.spec().derived;
  const bool is_asked_for =
      (config.keep_best && !defaults.contains("eval.keep_best")) || (config.patience > 0 && !defaults.contains("eval.patience"));
  return !scorer_->model_has(checkpointer.saved_weights()) && !is_asked_for &&
         checkpointer.saved_step() == parts_.state.progress.step;
}

bool BestWeights::restore() {
  if (!best_ || has_weights_of_recipe()) {
    return false;
  }
  warn_of_lost_best();
  // The step alone does not tell: best/ may be from before a resume that changed the training.
  const EvalEntry* last = find_entry(history_, parts_.state.progress.step);
  if (last != nullptr && last->line == best_->line) {
    return false;
  }
  const std::int64_t examples = scorer_->task()->size;
  const bool ranks_by_references = ranks_as_search_ && !scorer_->selects_by_objective();
  const bool has_few_examples =
      ranks_by_references && !scorer_->omitted().any() && examples < scorer_->config().reliable_examples;
  if (last != nullptr && has_few_examples && is_within_noise_of_best(*last, *best_, examples)) {
    return false;
  }
  log_info("step {} had the best {}: the results are written from its weights", best_->step,
           ranks_by_references ? "held-out scores" : rule().metric.name);
  load_weights(folder_ / kBestName / step_folder_name(best_->step));
  selected_step_ = best_->step;
  return true;
}

// Other commands open the selected weights from a checkpoint too, so weights that a recipe has changed since need one.
void BestWeights::keep_model() {
  if (!training_->checkpoint.enable || scorer_->model_has(loaded_checksum_.value_or(parts_.checkpointer.saved_weights()))) {
    return;
  }
  selected_step_ = parts_.state.progress.step;
  const EvalEntry* scores = find_entry(history_, selected_step_);
  keep_as_best(scores != nullptr ? *scores : EvalEntry{.line = "", .step = selected_step_});
}

}  // namespace rhea
