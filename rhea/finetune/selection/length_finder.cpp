// The decay starts in time for the cap on the epochs (train/builders/epochs.h) and for training.steps. When a run resumes,
// dataset.epochs ends the search, while steps and budgets only add limits.
//
// If the held-out data has plain text, or chats with several responses, the loss on all of it decides. Without checkpoints, the
// results come from the final weights instead of the best.
#include "rhea/finetune/selection/length_finder.h"

#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/finetune/selection/few_examples.h"
#include "rhea/train/builders/dataset.h"
#include "rhea/train/run_log.h"
#include "rhea/train/training_state.h"
#include "rhea/train/validate.h"

#include <algorithm>

namespace rhea {
namespace {

// Returns the step with which the loader's epochs end.
std::int64_t last_step_of_data(const TrainingState& state) {
  return state.progress.step + state.loader.steps_left().value_or(0);
}

}  // namespace

void LengthFinder::fall_back_on_fixed_length(const std::string& reason) {
  const DataLoader& loader = parts_.state.loader;
  const EpochChoice choice = choose_epochs(training_->dataset, loader.corpora(), loader.options());
  const std::int64_t epochs = std::min(choice.fixed, choice.most);
  log_info("{}, so the run cannot find its length: training on the data {} times (dataset.epochs)", reason, epochs);
  Progress& progress = parts_.state.progress;
  if (progress.found_last_step == 0 && epochs < loader.options().epochs) {
    const LengthSearch fixed{.epoch_steps = last_step_of_data(parts_.state) * epochs / loader.options().epochs,
                             .decay_ratio = training_->lr_scheduler.decay_ratio};
    progress.found_last_step = std::max<std::int64_t>(1, fixed.last_step(progress.step));  // a resumed run may be past them
  }
}

LengthFinder::LengthFinder(const HeldOutScorer& scorer)
    : scorer_(&scorer), training_(&scorer.training()), parts_(scorer.parts()) {
  if (training_->training.find_length) {
    begin_length_search();
  } else {
    parts_.state.progress.found_last_step = 0;
  }
}

void LengthFinder::begin_length_search() {
  if (!scorer_->task()) {
    return fall_back_on_fixed_length("no examples are evaluated");
  }
  const std::int64_t examples = scorer_->num_documents();
  if (examples < kFewestDecidingExamples) {
    return fall_back_on_fixed_length(fmt::format("fewer than {} examples are held out", kFewestDecidingExamples));
  }
  const DataLoader& loader = parts_.state.loader;
  const std::int64_t epochs = std::max<std::int64_t>(1, loader.options().epochs);
  search_ = {.epoch_steps = (last_step_of_data(parts_.state) + epochs - 1) / epochs,
             .check_tokens = scorer_->tokens(),
             .step_tokens = loader.global_batch_size() * training_->training.seq_len,
             .warmup_steps = training_->lr_scheduler.warmup_steps,
             .decay_ratio = training_->lr_scheduler.decay_ratio};
  if (examples < scorer_->config().reliable_examples) {
    log_detail("with short answers, {} held-out examples are too few to end the run early (eval.reliable_examples)", examples);
  }
  log_info("training while the {} held-out examples improve, for at most {} epochs (eval.find_length)", examples, epochs);
}

// Nothing is left to decide once the schedule decays towards the cap.
bool LengthFinder::is_check_due() const {
  const Progress& progress = parts_.state.progress;
  if (!search_ || progress.found_last_step > 0 || !search_->is_check(progress.step)) {
    return false;
  }
  return search_->last_step(progress.step) < std::min(last_step_of_data(parts_.state), training_->training.steps);
}

bool LengthFinder::can_end_run(const EvalEntry& check) const {
  return scorer_->num_documents() >= scorer_->config().reliable_examples || !has_noisy_scores(check);
}

void LengthFinder::update_length(std::span<const EvalEntry> history) {
  Progress& progress = parts_.state.progress;
  const EvalEntry* check = find_entry(history, progress.step);
  if (is_check_due() && check != nullptr && can_end_run(*check) && search_->is_plateau(history, progress.step)) {
    progress.found_last_step = search_->last_step(progress.step);
    log_detail("the held-out examples improve too slowly to go on: the learning rate decays, and the run ends after step {}",
               with_thousands(progress.found_last_step));
  }
  progress.earliest_last_step = 0;
  if (search_ && progress.found_last_step == 0) {
    const std::int64_t first_check = search_->next_check(0);  // has nothing to be compared with
    progress.earliest_last_step = search_->last_step(search_->next_check(std::max(progress.step, first_check)));
  }
}

ScoringCost LengthFinder::expected_scoring() const {
  constexpr double kGenerationCost = 2;  // in forward passes over the references: an estimate
  const std::int64_t step_tokens = parts_.state.loader.global_batch_size() * training_->training.seq_len;
  const double pass = kForwardCost * static_cast<double>(scorer_->tokens()) / static_cast<double>(step_tokens);
  const bool generates = scorer_->task()->kind == TaskKind::kGeneration || scorer_->task()->kind == TaskKind::kLabels;
  const double evaluation = generates ? kGenerationCost * pass : pass;
  return {[pass, evaluation, freq = scorer_->config().freq, search = search_](std::int64_t step, std::int64_t last_step) {
    std::int64_t evaluations = 2;  // of the tuned model and the base, at the end
    if (freq > 0) {
      evaluations += ((last_step - 1) / freq) - (step / freq);
    }
    double checks = 0;
    while (search && search->last_step(search->next_check(step)) <= last_step) {
      step = search->next_check(step);
      ++checks;
    }
    return (static_cast<double>(evaluations) * evaluation) + (checks * pass);
  }};
}

bool LengthFinder::is_probe_due(std::span<const EvalEntry> history) const {
  const Progress& progress = parts_.state.progress;
  const std::int64_t probe = probe_step(progress.planned_steps);  // moves a little, as the length of an epoch is an estimate
  const bool has_probed = !history.empty() && history.back().step > probe * 9 / 10;
  return scorer_->config().freq == 0 && !search_ && scorer_->trains_on_loss() && probe > 0 && progress.step >= probe &&
         !has_probed;
}

}  // namespace rhea
