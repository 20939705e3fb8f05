#include "rhea/finetune/selection/held_out_evaluator.h"

#include "rhea/config/finetune_config.h"
#include "rhea/core/clock.h"
#include "rhea/core/log.h"
#include "rhea/core/storage.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/comparison/comparison.h"
#include "rhea/finetune/export/model_card.h"
#include "rhea/finetune/selection/final_comparison.h"
#include "rhea/finetune/selection/length_finder.h"
#include "rhea/finetune/selection/selection_files.h"
#include "rhea/parallel/lockstep.h"
#include "rhea/pretrained/result_checksums.h"
#include "rhea/train/checkpointer.h"
#include "rhea/train/run_folder.h"
#include "rhea/train/run_log.h"
#include "rhea/train/training_state.h"

#include <utility>

namespace rhea {

HeldOutEvaluator::HeldOutEvaluator(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts,
                                   RecipeMetric metric)
    : parts_(parts),
      scorer_(std::make_shared<HeldOutScorer>(config, evaluator_setup(config, base, parts, std::move(metric)), parts)),
      length_(std::make_shared<LengthFinder>(*scorer_)),
      best_(std::make_shared<BestWeights>(*scorer_, length_->searches(), length_->checks_epochs())),
      answers_(std::make_shared<ShippedAnswers>()) {}

void HeldOutEvaluator::follow_objective(const Objective& objective) {
  scorer_->follow_objective(objective);
}

void HeldOutEvaluator::resume() {
  Progress& progress = parts_.state.progress;
  if (!task() || progress.stopped) {
    return;
  }
  parts_.log.expect_scoring(length_->expected_scoring());
  const double start = monotonic_seconds();
  progress.stopped = !best_->resume();
  parts_.log.exclude(monotonic_seconds() - start);
  if (!best_->starts_new_data()) {
    evaluate_if_due();  // the run may have been killed between a checkpoint and its evaluation
  } else if (parts_.checkpointer.start().resumes && parts_.world.rank() == 0) {
    note_earlier_data(scorer_->training().job.dump_folder);
  }
}

void HeldOutEvaluator::evaluate_if_due() {
  score_if_due();
  length_->update_length(best_->history());
}

void HeldOutEvaluator::score_if_due() {
  Progress& progress = parts_.state.progress;
  if (!task() || progress.step == 0 || progress.stopped || find_entry(best_->history(), progress.step) != nullptr) {
    return;
  }
  const double start = monotonic_seconds();
  const std::int64_t freq = scorer_->config().freq;
  ScoredWeights scores;
  if (freq > 0 && progress.step % freq == 0) {
    scores = scorer_->score_once(progress.step);
  } else if (length_->is_check_due() || length_->is_probe_due(best_->history())) {
    scores = scorer_->score(progress.step, /*generates=*/false);
  } else if (length_->is_epoch_check_due()) {
    scores = scorer_->score(progress.step, /*generates=*/!best_->ranks_as_search());
  } else {
    return;
  }
  progress.stopped = scores.outcomes.empty();
  if (!progress.stopped) {
    best_->record(scores);
  }
  parts_.log.exclude(monotonic_seconds() - start);
}

void HeldOutEvaluator::evaluate_last_step() {
  const Progress& progress = parts_.state.progress;
  if (!task() || progress.stopped) {
    return;
  }
  if (parts_.world.rank() == 0) {
    const std::filesystem::path folder = scorer_->training().job.dump_folder;
    if (path_exists(folder / kEvalResultsName)) {  // of an earlier end of this run
      rename_path(folder / kEvalResultsName, folder / kEndedScoresName);
    }
  }
  scorer_->score_base_if_needed();
  const ScoredWeights& latest = scorer_->latest();
  const bool is_recorded = latest.step == progress.step && scorer_->model_has(latest.checksum) &&
                           find_entry(best_->history(), progress.step) != nullptr;
  was_interrupted_ = scorer_->score_once(progress.step).outcomes.empty();
  if (!was_interrupted_ && !is_recorded) {
    best_->record(latest);
  }
}

void HeldOutEvaluator::restore_best() {
  if (!parts_.state.progress.stopped && !was_interrupted_ && best_->restore()) {
    was_interrupted_ = scorer_->score_once(restored_step()).outcomes.empty();
  }
}

void HeldOutEvaluator::select_model() {
  if (!was_interrupted_ && !scorer_->model_has(scorer_->latest().checksum)) {
    evaluate_last_step();
  }
  if (!was_interrupted_) {
    best_->keep_model();
  }
}

const ShippedAnswers& HeldOutEvaluator::measure_answers(const Pretrained& base) {
  *answers_ = rhea::measure_answers(*scorer_, base);
  return *answers_;
}

void HeldOutEvaluator::validate_if_due() {
  if (parts_.state.progress.step % scorer_->training().validation.freq == 0) {
    scorer_->validate_by_metric();
  }
}

void HeldOutEvaluator::validate_last_step() {
  if (parts_.state.progress.step % scorer_->training().validation.freq != 0) {
    scorer_->validate_by_metric();
  }
}

bool HeldOutEvaluator::is_out_of_patience() const {
  return best_->is_out_of_patience();
}

bool HeldOutEvaluator::compare_and_print(const RunModels& models) {
  Results results = compare_run(*scorer_, *answers_, models);
  run_in_lockstep(models.both(), [&] {
    if (parts_.world.rank() == 0) {
      print_held_out_answers(results, models, *scorer_);
    }
  });
  const std::string text = conclude_run(results, *scorer_, *best_, length_->searches());
  if (parts_.world.rank() == 0) {
    write_model_cards(models.config, models.base, parts_);  // now with scores
    print_wrapped(text);
  }
  return !results.models().empty();
}

const std::optional<Task>& HeldOutEvaluator::task() const {
  return scorer_->task();
}

std::int64_t HeldOutEvaluator::restored_step() const {
  return best_->selected_step();
}

}  // namespace rhea
