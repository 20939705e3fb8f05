// Takes up the history and the best weights of a run that resumes.
//
// A resumed run ends with the best weights on disk under its current settings. Those in best/ compete with the evaluated
// checkpoints, and after a change of settings with the restored weights. Losers stay as best/step-N.earlier, and a rollback
// renames later ones to .abandoned.
//
// If the examples, the length limit or the reward have changed, the weights are scored again, and patience counts from the new
// scores. A reward program or a recipe's metric can change without any key, so its leading weights are scored at each resume, and
// a difference above 1 % counts as a change. A finished run does this only once eval/results.json has been deleted.
#include "rhea/checkpoint/step_folders.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/world.h"
#include "rhea/finetune/selection/best_weights.h"
#include "rhea/finetune/selection/reward_floor.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/models/model.h"
#include "rhea/pretrained/result_step.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/progress.h"
#include "rhea/train/run/first_rank.h"
#include "rhea/train/run/verify_checkpoints.h"
#include "rhea/train/run_folder.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

namespace rhea {
namespace {

namespace fs = std::filesystem;

bool changes_scoring(const ChangedSetting& change, const RecipeMetric& metric) {
  constexpr std::array kScoringKeys = {"eval.kind",        "eval.max_examples", "eval.max_new_tokens",     "eval.constrain",
                                       "validation.split", "validation.share",  "validation.max_examples", "training.seq_len"};
  return std::ranges::count(kScoringKeys, change.name) > 0 || std::ranges::count(metric.keys, change.name) > 0;
}

// Another number of ranks changes the last digits.
bool is_same_score(const EvalEntry& a, const EvalEntry& b, const std::string& name) {
  constexpr double kTolerance = 1e-2;
  if (a.values.contains(kUnscoredShare) != b.values.contains(kUnscoredShare)) {
    return false;  // in an entry without it, a null reward counts as the mean of the others
  }
  if (!a.values.contains(name) || !b.values.contains(name)) {
    return true;
  }
  return std::abs(a.values.at(name) - b.values.at(name)) <= kTolerance * std::abs(a.values.at(name));
}

constexpr const char* kFormerSuffix = ".earlier";
constexpr const char* kFormerMarker = "former_best";  // without it, that suffix may be of abandoned weights
constexpr const char* kAbandonedSuffix = ".abandoned";

std::optional<EvalEntry> scores_beside(const fs::path& weights) {
  const std::vector<EvalEntry> scores = read_eval_entries(weights / kBestScoresName);
  return scores.empty() ? std::nullopt : std::optional(scores.front());
}

std::vector<SavedWeights> weights_in_best(const fs::path& folder, const World& world) {
  std::vector<SavedWeights> found;
  for (const std::int64_t step : steps_on_first_rank(world, list_complete_steps, folder)) {
    const fs::path path = folder / step_folder_name(step);
    found.push_back({.step = step, .path = path, .scores = scores_beside(path), .place = SavedWeights::Place::kBest});
  }
  for (const std::string& name : names_in(folder)) {
    const auto scores = name.ends_with(kFormerSuffix) ? scores_beside(folder / name) : std::nullopt;
    if (scores && fs::exists(folder / name / kFormerMarker)) {
      found.push_back({.step = scores->step, .path = folder / name, .scores = scores, .place = SavedWeights::Place::kFormerBest});
    }
  }
  return found;
}

// A collective.
bool are_corrupt(const SavedWeights& weights, const World& world) {
  const std::string problem = verify_checkpoint(weights.path, world, /*model_only=*/true).problem;
  if (!problem.empty()) {
    log_warning("skipping the corrupt weights {}: {}", weights.path.string(), problem);
  }
  return !problem.empty();
}

// Returns the weights that could win by their recorded scores: those in best/step-N, and the best of the others.
std::vector<SavedWeights> favorites(const FoundSelection& found, const ScorerId& id, const SelectionRule& rule) {
  std::vector<SavedWeights> kept;
  std::vector<SavedWeights> others;
  for (const SavedWeights& weights : found.weights) {
    const bool seems_current = weights.scores && (weights.scores->scorer == id.scorer || weights.scores->scorer.empty());
    if (weights.place == SavedWeights::Place::kBest && seems_current) {
      kept.push_back(weights);
    }
  }
  for (const SavedWeights& candidate : plan_selection(found, id, rule).candidates) {
    if (candidate.place != SavedWeights::Place::kBest && candidate.scores) {
      others.push_back(candidate);
    }
  }
  if (const SavedWeights* best = best_of(others, rule)) {
    kept.push_back(*best);
  }
  return kept;
}

// A recipe that resumes its evaluator late has trained since the checkpoint.
std::vector<at::Tensor> copy_unless_saved(const TrainingState& state, const StartingPoint& start) {
  std::vector<at::Tensor> copies;
  if (!start.resumes || step_of(start.checkpoints.front().filename().string()) == state.progress.step) {
    return copies;
  }
  const Snapshot snapshot = gather(state, {}, /*model_only=*/true);
  for (const auto& [name, tensor] : snapshot.model) {
    copies.push_back(tensor.to(at::kCPU, tensor.scalar_type(), /*non_blocking=*/false, /*copy=*/true));
  }
  return copies;
}

void put_back(const TrainingState& state, const StartingPoint& start, std::span<const at::Tensor> copies) {
  if (copies.empty()) {
    restore_model(state, start.checkpoints.front());
    return;
  }
  std::size_t i = 0;
  const Snapshot snapshot = gather(state, {}, /*model_only=*/true);
  for (const auto& [name, tensor] : snapshot.model) {
    tensor.copy_(copies[i++]);
  }
}

void append_entries(const fs::path& path, std::span<const EvalEntry> entries) {
  std::vector<EvalEntry> all = read_eval_entries(path);
  all.insert(all.end(), entries.begin(), entries.end());
  write_eval_entries(path, all);
}

}  // namespace

FoundSelection BestWeights::find_selection() const {
  const StartingPoint& start = parts_.checkpointer.start();
  FoundSelection found{.step = start.resumes ? parts_.state.progress.step : 0,
                       .history = read_eval_entries(folder_ / kHistoryName)};
  found.scores_are_stale = starts_new_data();
  found.is_rolled_back = training_->checkpoint.load_step == found.step;
  found.settings_changed = !affecting(start.changes, {Affects::kTraining, Affects::kResults}).empty();
  found.scoring_changed = std::ranges::any_of(
      start.changes, [this](const ChangedSetting& change) { return changes_scoring(change, scorer_->metric()); });
  // In an entry without a scorer, texts are framed and hashed differently. Other examples that differ are other data.
  const auto has_other_examples = [this](const EvalEntry& entry) {
    return entry.scorer.empty() && entry.examples != scorer_->id().examples;
  };
  if (scorer_->task()->kind != TaskKind::kText && std::ranges::any_of(found.history, has_other_examples)) {
    found.scoring_changed = true;
  }
  for (EvalEntry& entry : found.history) {
    if (entry.scorer.empty() && scorer_->config().max_new_tokens == 0) {
      entry.values.erase("token_f1");  // there, each response was cut at its reference's length
    }
  }
  if (!keeps_best_) {
    return found;
  }
  found.weights = weights_in_best(folder_ / kBestName, parts_.world);
  std::erase_if(found.weights, [this](const SavedWeights& weights) { return are_corrupt(weights, parts_.world); });
  const fs::path checkpoints = folder_ / training_->checkpoint.folder;
  for (const std::int64_t step : steps_on_first_rank(parts_.world, list_complete_steps, checkpoints)) {
    found.weights.push_back({.step = step, .path = checkpoints / step_folder_name(step)});
  }
  std::erase_if(found.weights, [this](const SavedWeights& weights) {
    return is_true_on_first_rank(parts_.world, [&] { return parts_.checkpointer.identity().has_other_data_than(weights.path); });
  });
  return found;
}

// Returns nothing if a signal came.
std::optional<EvalEntry> BestWeights::score_saved(const SavedWeights& weights) {
  load_weights(weights.path);
  const ScoredWeights evaluation = scorer_->score(weights.step);
  if (evaluation.outcomes.empty()) {
    return std::nullopt;
  }
  return entry_of(evaluation);
}

// A recipe's scorer can change without any key, in its source or in a program that it calls. Scoring weights again shows it.
// Returns false if a signal came.
bool BestWeights::verify_scores(FoundSelection& found) {
  if (!scorer_->metric().score || scorer_->metric().is_fixed_by_keys || found.step == 0) {
    return true;
  }
  for (const SavedWeights& weights : favorites(found, scorer_->id(), rule())) {
    const auto scores = score_saved(weights);
    if (!scores) {
      return false;
    }
    if (!is_same_score(weights.scores.value(), *scores, scorer_->metric().name)) {
      found.scores_are_stale = true;
      break;
    }
  }
  return true;
}

// Returns false if a signal came.
bool BestWeights::score_candidates(SelectionPlan& plan, const FoundSelection& found) {
  for (SavedWeights& candidate : plan.candidates) {
    if (candidate.scores) {
      continue;
    }
    const auto scores = score_saved(candidate);
    if (!scores) {
      return false;
    }
    add_new_scores(plan, candidate, *scores, found, rule());
  }
  return true;
}

// If best/ was deleted or damaged, the results may be the only copy of the best weights.
void BestWeights::require_copy_of_results(const SelectionPlan& plan) const {
  const auto record = read_result_record(folder_);
  const fs::path result = folder_ / training_->result_name();
  if (!keeps_best_ || !record || record->is_of_earlier_release() || !fs::exists(result)) {
    return;
  }
  const std::int64_t step = record->best_step > 0 ? record->best_step : record->step;
  const EvalEntry* written = find_entry(plan.history, step);
  if (written == nullptr || std::ranges::count(plan.candidates, step, &SavedWeights::step) > 0) {
    return;
  }
  const SavedWeights* winner = best_of(plan.candidates, rule());
  if (winner == nullptr || is_better(*written, winner->scores.value(), rule())) {
    fail_usage(
        "{} holds step {}, the best by {}, but {} is missing or damaged. Move {} elsewhere before you resume, or it would be "
        "replaced by worse weights",
        result.string(), step, rule().metric.name, (folder_ / kBestName / step_folder_name(step)).string(), result.string());
  }
}

void BestWeights::adopt_history(const SelectionPlan& plan) {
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
void BestWeights::adopt_best(const SelectionPlan& plan) {
  const SavedWeights* winner = best_of(plan.candidates, rule());
  for (const SavedWeights& candidate : plan.candidates) {
    if (candidate.place == SavedWeights::Place::kBest && &candidate != winner) {
      set_aside(candidate, kFormerSuffix);
    }
  }
  for (const SavedWeights& weights : plan.discarded) {
    set_aside(weights, kAbandonedSuffix);
  }
  parts_.world.wait_for_all();
  if (winner == nullptr) {
    return;
  }
  if (winner->place == SavedWeights::Place::kBest && !winner->is_rescored) {
    best_ = winner->scores;
    return;
  }
  load_weights(winner->path);
  parts_.world.wait_for_all();  // every rank has read the files before they are replaced
  keep_as_best(winner->scores.value());
  if (winner->place == SavedWeights::Place::kFormerBest && parts_.world.rank() == 0) {
    fs::remove_all(winner->path);
  }
}

// Leaves weights in place that another run has started from.
void BestWeights::set_aside(const SavedWeights& weights, const std::string& suffix) const {
  if (parts_.world.rank() != 0 || fs::exists(keep_marker(weights.path))) {
    return;
  }
  fs::path aside = weights.path.string() + suffix;
  while (fs::exists(aside)) {
    aside += suffix;
  }
  if (suffix == kFormerSuffix) {
    write_file(weights.path / kFormerMarker, "");
  }
  rename_path(weights.path, aside);
  log_info("step {} is no longer the best of this run; its weights are now in {}", weights.step, aside.string());
}

// Returns false if a signal came, and then changes no file.
bool BestWeights::resume_selection() {
  if (scorer_->config().freq > 0 && !scorer_->score_base_if_needed()) {
    return false;
  }
  FoundSelection found = find_selection();
  if (!verify_scores(found)) {
    return false;
  }
  SelectionPlan plan = plan_selection(found, scorer_->id(), rule());
  if (!score_candidates(plan, found)) {
    return false;
  }
  require_copy_of_results(plan);
  std::vector<SavedWeights> of_other_data = weights_in_best(folder_ / kBestName, parts_.world);
  std::erase_if(of_other_data, [this](const SavedWeights& weights) {
    return weights.place != SavedWeights::Place::kBest || !parts_.checkpointer.identity().has_other_data_than(weights.path);
  });
  parts_.world.wait_for_all();  // every rank has read the files before rank 0 changes them
  for (const SavedWeights& weights : of_other_data) {
    set_aside(weights, kFormerSuffix);  // they compete again if their data returns
  }
  adopt_history(plan);
  adopt_best(plan);
  return true;
}

bool BestWeights::resume() {
  const std::vector<at::Tensor> own_weights = copy_unless_saved(parts_.state, parts_.checkpointer.start());
  const bool is_complete = resume_selection();
  if (std::exchange(loaded_checksum_, std::nullopt)) {
    put_back(parts_.state, parts_.checkpointer.start(), own_weights);
    release_weights(parts_.layout);
  }
  return is_complete;
}

}  // namespace rhea
