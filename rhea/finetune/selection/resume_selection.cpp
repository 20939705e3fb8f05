// How an evaluator takes up the history and the best weights of a run that resumes. plan_selection() decides; this file reads,
// scores and writes.
#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/clock.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/models/model.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/run_log.h"

#include <algorithm>
#include <array>
#include <cmath>

namespace rhea {
namespace {

namespace fs = std::filesystem;

bool changes_scoring(const ChangedSetting& change, const RecipeMetric& metric) {
  constexpr std::array kScoringKeys = {"eval.kind",        "eval.max_examples", "eval.max_new_tokens", "eval.constrain",
                                       "validation.split", "validation.share",  "training.seq_len"};
  return std::ranges::count(kScoringKeys, change.name) > 0 || std::ranges::count(metric.keys, change.name) > 0;
}

// Another number of ranks changes the last digits.
bool is_same_score(const EvalEntry& a, const EvalEntry& b, const std::string& name) {
  constexpr double kTolerance = 1e-2;
  if (!a.values.contains(name) || !b.values.contains(name)) {
    return true;
  }
  return std::abs(a.values.at(name) - b.values.at(name)) <= kTolerance * std::abs(a.values.at(name));
}

void append_entries(const fs::path& path, std::span<const EvalEntry> entries) {
  std::vector<EvalEntry> all = read_eval_entries(path);
  all.insert(all.end(), entries.begin(), entries.end());
  write_eval_entries(path, all);
}

}  // namespace

FoundSelection HeldOutEvaluator::find_selection() const {
  const StartingPoint& start = parts_.checkpointer.start();
  FoundSelection found{.step = start.resumes ? parts_.state.progress.step : 0,
                       .history = read_eval_entries(folder_ / kHistoryName)};
  found.is_rolled_back = training_->checkpoint.load_step == found.step;
  found.settings_changed = !affecting(start.changes, {Affects::kTraining, Affects::kResults}).empty();
  found.scoring_changed =
      std::ranges::any_of(start.changes, [this](const ChangedSetting& change) { return changes_scoring(change, metric_); });
  // Texts of an earlier release have another hash, as they were framed differently. Other examples that differ are other data.
  const auto has_other_examples = [this](const EvalEntry& entry) {
    return entry.scorer.empty() && entry.examples != id_.examples;
  };
  if (task_->kind != TaskKind::kText && std::ranges::any_of(found.history, has_other_examples)) {
    found.scoring_changed = true;
  }
  if (!config_.keep_best) {
    return found;
  }
  for (const std::int64_t step : list_complete_steps(folder_ / kBestName)) {
    const fs::path path = folder_ / kBestName / step_folder_name(step);
    const std::vector<EvalEntry> scores = read_eval_entries(path / kBestScoresName);
    SavedWeights& weights = found.weights.emplace_back(SavedWeights{.step = step, .path = path, .is_in_best = true});
    if (!scores.empty()) {
      weights.scores = scores.front();
    }
  }
  const fs::path checkpoints = folder_ / training_->checkpoint.folder;
  for (const std::int64_t step : list_complete_steps(checkpoints)) {
    found.weights.push_back({.step = step, .path = checkpoints / step_folder_name(step)});
  }
  return found;
}

// Returns nothing if a signal came.
std::optional<EvalEntry> HeldOutEvaluator::score_saved(const SavedWeights& weights) {
  load_weights(weights.path);
  const Evaluation evaluation{.step = weights.step,
                              .outcomes = score(parts_.state.model, *task_, fmt::format("step {}", weights.step))};
  if (evaluation.outcomes.empty()) {
    return std::nullopt;
  }
  return entry_of(evaluation);
}

// A recipe's scorer can change without any key, in its source or in a program that it calls. Scoring the best weights again shows
// it. Returns false if a signal came.
bool HeldOutEvaluator::verify_best(FoundSelection& found) {
  if (!metric_.score || found.step == 0) {
    return true;
  }
  for (SavedWeights& weights : found.weights) {
    const bool seems_current = weights.scores && (weights.scores->scorer == id_.scorer || weights.scores->scorer.empty());
    if (!seems_current) {
      continue;
    }
    const auto scores = score_saved(weights);
    if (!scores) {
      return false;
    }
    if (!is_same_score(*weights.scores, *scores, metric_.name)) {
      found.scores_are_stale = true;
      weights.scores->scorer = "stale";
    }
  }
  return true;
}

// Returns false if a signal came.
bool HeldOutEvaluator::score_candidates(SelectionPlan& plan, const FoundSelection& found) {
  for (SavedWeights& candidate : plan.candidates) {
    if (candidate.scores) {
      continue;
    }
    const auto scores = score_saved(candidate);
    if (!scores) {
      return false;
    }
    add_new_scores(plan, candidate, *scores, found, rule_);
  }
  return true;
}

void HeldOutEvaluator::adopt_history(const SelectionPlan& plan) {
  history_ = plan.history;
  if (parts_.world.rank() != 0 || (history_.empty() && !fs::exists(folder_ / kHistoryName))) {
    return;
  }
  if (!plan.earlier_history.empty()) {
    append_entries(folder_ / kEarlierHistoryName, plan.earlier_history);
    log_info("the model is scored differently now: the earlier scores are in {}", (folder_ / kEarlierHistoryName).string());
  }
  write_eval_entries(folder_ / kHistoryName, history_);
}

// Leaves the winner alone in best/.
void HeldOutEvaluator::adopt_best(const SelectionPlan& plan) {
  const SavedWeights* winner = best_of(plan.candidates, rule_);
  for (const SavedWeights& candidate : plan.candidates) {
    if (candidate.is_in_best && &candidate != winner) {
      set_aside(candidate);
    }
  }
  for (const SavedWeights& weights : plan.discarded) {
    set_aside(weights);
  }
  parts_.world.wait_for_all();
  if (winner == nullptr) {
    return;
  }
  if (winner->is_in_best && !winner->is_rescored) {
    best_ = winner->scores;
    return;
  }
  load_weights(winner->path);
  parts_.world.wait_for_all();  // every rank has read the files before they are replaced
  keep_as_best(winner->scores.value());
}

void HeldOutEvaluator::set_aside(const SavedWeights& weights) const {
  if (parts_.world.rank() != 0) {
    return;
  }
  fs::path aside = weights.path;
  while (fs::exists(aside)) {
    aside += ".earlier";
  }
  fs::rename(weights.path, aside);
  log_warning("step {} is no longer the best of this run; its weights are now in {}", weights.step, aside.string());
}

void HeldOutEvaluator::warn_of_lost_best() const {
  const EvalEntry* best = &*best_;
  for (const EvalEntry& entry : history_) {
    const bool compares = entry.step > 0 && entry.step != best_->step && entry.examples == id_.examples;
    if (compares && is_better(entry, *best, {.metric = rule_.metric, .tie_break = rule_.metric})) {
      best = &entry;
    }
  }
  if (best != &*best_) {
    log_warning("step {} had a better {} than step {}, but the settings of that time did not keep its weights", best->step,
                rule_.metric.name, best_->step);
  }
}

// Returns false if a signal came, and then changes no file.
bool HeldOutEvaluator::resume_selection() {
  if (metric_.compare && load_base_ && config_.freq > 0) {
    score_base(*load_base_());
    if (base_outcomes_.empty()) {
      return false;
    }
  }
  FoundSelection found = find_selection();
  if (!verify_best(found)) {
    return false;
  }
  SelectionPlan plan = plan_selection(found, id_, rule_);
  if (!score_candidates(plan, found)) {
    return false;
  }
  parts_.world.wait_for_all();  // every rank has read the files before rank 0 changes them
  adopt_history(plan);
  adopt_best(plan);
  return true;
}

void HeldOutEvaluator::resume() {
  Progress& progress = parts_.state.progress;
  if (!task_ || progress.stopped) {
    return;
  }
  const double start = monotonic_seconds();
  progress.stopped = !resume_selection();
  if (has_other_weights_) {
    load_weights(parts_.checkpointer.start().checkpoints.front());
    has_other_weights_ = false;
  }
  parts_.log.exclude(monotonic_seconds() - start);
  evaluate_if_due();  // the run may have been killed between a checkpoint and its evaluation
}

}  // namespace rhea
