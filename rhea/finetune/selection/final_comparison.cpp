// What an evaluator reports at the end of a run: base against tuned, and whether to train further.
#include "rhea/data/loader/data_loader.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/scores/results.h"
#include "rhea/finetune/selection/held_out_evaluator.h"
#include "rhea/train/progress.h"
#include "rhea/train/training_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// Returns the end of the sentence "To train further".
std::string how_to_train_further(const TrainingState& state, const TrainConfig& config) {
  const std::int64_t last_step = state.progress.step;
  const std::string& folder = config.job.dump_folder;
  if (last_step == state.progress.found_last_step || state.loader.steps_left() == 0) {
    const std::int64_t all_steps = last_step + state.loader.steps_left().value_or(0);
    const std::int64_t epochs_begun = ((last_step * state.loader.options().epochs) + all_steps - 1) / all_steps;
    return fmt::format(": rhea resume {} dataset.epochs={}", folder, 2 * epochs_begun);
  }
  if (last_step == config.training.steps) {
    return fmt::format(": rhea resume {} training.steps={}", folder, 2 * last_step);
  }
  return ", raise the limit that ended the run.";
}

}  // namespace

std::string HeldOutEvaluator::compare_with_base() {
  if (latest_.outcomes.empty() || base_outcomes_.empty()) {
    const std::string command = training_->checkpoint.enable
                                    ? fmt::format("To finish: rhea resume {}", folder_.string())
                                    : fmt::format("To score it: rhea eval {} dataset.path=FILE", folder_.string());
    return fmt::format("\nThe model is saved, but its evaluation was interrupted. {}\n", command);
  }
  std::vector<Outcome> before = base_outcomes_;
  if (metric_.compare) {
    metric_.compare(before, base_outcomes_);
  }
  Results results;
  results.add("base", *task_, std::move(before));
  results.add("tuned", *task_, latest_.outcomes);
  add_to_history(make_eval_entry(0, id_, results.models().front().metrics));
  if (parts_.world.rank() == 0) {
    results.write(folder_ / "eval", latest_.step);
  }
  constexpr std::int64_t kFewExamples = 30;
  const bool has_few = task_->size < kFewExamples && task_->size != config_.max_examples && task_->kind != TaskKind::kText;
  return results.table() +
         (has_few ? "\nSo few examples show only large differences. For more, run rhea eval on a test file, or raise "
                    "validation.share in a new run.\n"
                  : "") +
         advice() + fmt::format("\nVerdict: {}.\n", results.verdict()) + next_commands();
}

std::string HeldOutEvaluator::next_commands() const {
  return fmt::format(
      "To try it:               rhea chat {0}\n"
      "For curves and examples: rhea report {0}\n"
      "To score a test file:    rhea eval {0} dataset.path=FILE\n"
      "To export it:            rhea export {0} NAME.gguf\n",
      folder_.string());
}

std::string HeldOutEvaluator::advice() const {
  constexpr double kStillFalling = 0.95;
  constexpr double kFallingAfterPlateau = 0.85;  // the decay alone lowers the loss
  constexpr double kNothingToLearn = 0.005;
  constexpr double kRising = 1.05;
  const std::int64_t last_step = parts_.state.progress.step;
  const auto distance = [last_step](const EvalEntry& entry) { return std::abs(entry.step - probe_step(last_step)); };
  const auto loss_before_end = [last_step](const EvalEntry& entry) {
    return entry.step < last_step && entry.values.contains("loss") ? entry.values.at("loss") : HUGE_VAL;
  };
  // The last check of a search is often a spike, since that is what ends it.
  const EvalEntry& earlier =
      search_ ? *std::ranges::min_element(history_, {}, loss_before_end) : *std::ranges::min_element(history_, {}, distance);
  const EvalEntry& last = history_.back();
  if (!trains_on_loss() || latest_.step != last_step || earlier.step == 0 || earlier.examples != last.examples ||
      !earlier.values.contains("loss") || !last.values.contains("loss")) {
    return {};
  }
  const double before = earlier.values.at("loss");
  const double after = last.values.at("loss");
  const std::string change = fmt::format("from {:.3f} at step {} to {:.3f} at step {}", before, earlier.step, after, last_step);
  if (after > kRising * before && !search_) {
    return fmt::format(
        "\nThe held-out loss rose {}: the model may be overfitting. Try fewer epochs, or eval.freq with eval.keep_best.", change);
  }
  const Progress& progress = parts_.state.progress;
  const bool has_found_length = last_step == progress.found_last_step;
  const double falling = has_found_length && search_ ? kFallingAfterPlateau : kStillFalling;
  if (after > falling * before || after < kNothingToLearn || progress.stopped_early) {
    return {};
  }
  return fmt::format("\nThe held-out loss was still falling, {}. To train further{}", change,
                     how_to_train_further(parts_.state, *training_));
}

}  // namespace rhea
