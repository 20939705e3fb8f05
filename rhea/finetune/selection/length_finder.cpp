// The decay starts in time for the cap on the epochs (train/builders/epochs.h) and for training.steps. When a run resumes,
// dataset.epochs ends the search, while steps and budgets only add limits.
//
// A run that has learned its task ends at once, since a decay has nothing to add. A few held-out examples may all be easy, so the
// training examples must be learned too. Plain texts have no response to check, so a run with any never ends this way.
//
// If the held-out data has plain text, or chats with several responses, the loss on all of it decides. Without checkpoints, the
// results come from the final weights instead of the best.
#include "rhea/finetune/selection/length_finder.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/error.h"
#include "rhea/core/log_details.h"
#include "rhea/core/printable.h"
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/split.h"
#include "rhea/eval/tasks/chat_documents.h"
#include "rhea/finetune/selection/length_search.h"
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

// Returns the step with which the epochs or training.steps end a run.
std::int64_t last_fixed_step(const TrainConfig& config, const TrainingState& state) {
  return state.loader.options().epochs > 0 ? std::min(last_step_of_data(state), config.training.steps) : config.training.steps;
}

// Where training.steps ends the run, this is an estimate that leaves out the padding. A stream's length is unknown.
std::int64_t epochs_of_fixed_run(const TrainConfig& config, const TrainingState& state) {
  const DataLoader& loader = state.loader;
  if (loader.is_streaming()) {
    return 1;
  }
  if (loader.options().epochs > 0 && last_step_of_data(state) <= config.training.steps) {
    return loader.options().epochs;
  }
  const bool is_packed = loader.options().packing != Packing::kNone;
  std::int64_t rows = 0;
  for (const auto& corpus : loader.corpora()) {
    rows += is_packed ? corpus->num_tokens() / config.training.seq_len : corpus->num_documents();
  }
  return config.training.steps / (1 + (rows / loader.global_batch_size()));
}

std::int64_t epochs_without_search(const TrainConfig& config, const DataLoader& loader) {
  const EpochChoice choice = choose_epochs(config.dataset, loader.corpora(), loader.options());
  return std::min(choice.fixed, choice.most);
}

// A resumed run may be past those epochs at `step`.
std::int64_t last_step_without_search(const TrainConfig& config, const DataLoader& loader, std::int64_t step) {
  const std::int64_t all_steps = step + loader.steps_left().value_or(0);
  const LengthSearch fixed{.epoch_steps = all_steps * epochs_without_search(config, loader) / loader.options().epochs,
                           .decay_ratio = config.lr_scheduler.decay_ratio};
  return std::max<std::int64_t>(1, fixed.last_step(step));
}

bool has_plain_text(const std::shared_ptr<const TokenCorpus>& corpus) {
  for (std::int64_t number = 0; number < corpus->num_documents(); ++number) {
    if (CorpusDocument{.corpus = corpus, .number = number}.is_text()) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::optional<std::int64_t> steps_without_search(const FinetuneConfig& config, const DataLoader& training,
                                                 const DataLoader* validation) {
  if (!config.training.find_length) {
    return std::nullopt;
  }
  std::int64_t examples = validation != nullptr ? count_split_examples(validation->corpora(), validation->options()) : 0;
  if (config.eval.max_examples > 0) {
    examples = std::min(examples, config.eval.max_examples);
  }
  if (examples >= kFewestDecidingExamples) {
    return std::nullopt;
  }
  return last_step_without_search(config, training, /*step=*/0);
}

void LengthFinder::fall_back_on_fixed_length(const std::string& reason) {
  const DataLoader& loader = parts_.state.loader;
  const std::int64_t epochs = epochs_without_search(*training_, loader);
  log_info("{}, so Rhea chooses the length without a search: training on the data {} times (dataset.epochs)", reason, epochs);
  Progress& progress = parts_.state.progress;
  if (progress.found_last_step == 0 && epochs < loader.options().epochs) {
    progress.found_last_step = last_step_without_search(*training_, loader, progress.step);
  }
}

LengthFinder::LengthFinder(HeldOutScorer& scorer) : scorer_(&scorer), training_(&scorer.training()), parts_(scorer.parts()) {
  if (training_->training.find_length) {
    begin_length_search();
  } else {
    parts_.state.progress.found_last_step = 0;
    plan_epoch_checks();
  }
}

// Only a model that sees its examples again can overfit them.
void LengthFinder::plan_epoch_checks() {
  constexpr std::int64_t kMostChecks = 8;
  const EvaluatorConfig& config = scorer_->config();
  if (!config.keep_best || config.freq > 0) {
    return;
  }
  const std::int64_t epochs = epochs_of_fixed_run(*training_, parts_.state);
  const ValueOrigins& origins = training_->job.origins;
  if (epochs > 1 && scorer_->task() && scorer_->num_documents() >= kFewestDecidingExamples) {
    const std::int64_t checks = std::min(epochs, kMostChecks);
    check_interval_ = 1 + ((last_fixed_step(*training_, parts_.state) - 1) / checks);
  } else if (origins.contains("eval.keep_best") && origins.at("eval.keep_best") == ValueOrigin::kCommandLine) {
    fail_usage("eval.keep_best would have no effect: it needs eval.freq, or two epochs and {} held-out examples",
               kFewestDecidingExamples);
  }
}

bool LengthFinder::is_epoch_check_due() const {
  const std::int64_t step = parts_.state.progress.step;
  return checks_epochs() && step % check_interval_ == 0 && step < last_fixed_step(*training_, parts_.state);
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

bool LengthFinder::has_learned_task(const EvalEntry& check) {
  const double enough = training_->training.learned_probability;
  const auto held_out = check.values.find(kReferenceProbability);
  if (enough == 0 || scorer_->omitted().texts > 0 || held_out == check.values.end() || held_out->second < enough) {
    return false;
  }
  if (scorer_->selects_by_objective() || std::ranges::any_of(parts_.state.loader.corpora(), has_plain_text)) {
    return false;
  }
  const double start = monotonic_seconds();
  const std::vector<Outcome> trained = scorer_->score_trained_examples();
  parts_.state.progress.stopped |= trained.empty();
  parts_.log.exclude(monotonic_seconds() - start);
  return are_learned(trained, enough);
}

void LengthFinder::update_length(std::span<const EvalEntry> history) {
  Progress& progress = parts_.state.progress;
  const EvalEntry* check = find_entry(history, progress.step);
  const bool decides = is_check_due() && check != nullptr && !progress.stopped;
  if (decides && has_learned_task(*check)) {
    progress.found_last_step = std::max(progress.step + 1, search_->epoch_steps);  // a last step logs, saves and validates
    log_info("the task is learned, so the run ends after step {} (eval.learned_probability)",
             with_thousands(progress.found_last_step));
  } else if (decides && !progress.stopped && can_end_run(*check) && search_->is_plateau(history, progress.step)) {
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
