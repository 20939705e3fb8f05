#include "rhea/train/pretraining/timed_steps.h"

#include "rhea/config/scaling/scaling_laws.h"
#include "rhea/config/spec/run_spec.h"
#include "rhea/core/log.h"
#include "rhea/optim/lr_schedule.h"
#include "rhea/train/pretraining/pretraining_report.h"
#include "rhea/train/run/bookkeeping.h"
#include "rhea/train/run_folder.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// progress.seconds is the same on all ranks.
std::int64_t steps_in_time(const Progress& progress, double seconds) {
  constexpr double kTrainingFraction = 0.98;  // most validations and checkpoints are still to come
  return std::llround(kTrainingFraction * seconds * static_cast<double>(progress.step) / progress.seconds);
}

std::int64_t within_most_passes(const RunContext& run, std::int64_t steps) {
  const double passes = count_passes(run.state.loader, steps * run.budget.step_tokens);
  const double allowed = static_cast<double>(steps) * scaling::kMostPasses / std::max(passes, scaling::kMostPasses);
  return std::llround(allowed);
}

}  // namespace

void correct_timed_steps(RunContext& run, Budget& budget, const LrSchedule& schedule) {
  constexpr std::int64_t kMeasuredSteps = 10;
  constexpr std::int64_t kToleratedPercent = 3;
  const DatasetSpec& spec = run.checkpointer.spec().data;
  const Progress& progress = run.state.progress;
  const bool is_timed = spec.budget_milliseconds > 0 && !spec.is_resumed && schedule.follows_run();
  const bool has_own_progress = run.checkpointer.start().checkpoints.empty() || run.checkpointer.start().model_only;
  if (!is_timed || !has_own_progress || progress.step < kMeasuredSteps ||
      progress.step > schedule.first_decaying_step(progress.planned_steps)) {
    return;
  }
  std::int64_t steps = std::max(steps_in_time(progress, static_cast<double>(spec.budget_milliseconds) / 1000), progress.step + 1);
  if (progress.step < schedule.first_decaying_step(std::min(steps, progress.planned_steps))) {
    return;
  }
  steps = std::min(steps, std::max(budget.steps, within_most_passes(run, steps)));
  while (schedule.first_decaying_step(steps) < progress.step) {
    ++steps;
  }
  if (100 * std::abs(steps - budget.steps) <= kToleratedPercent * budget.steps) {
    return;
  }
  log_info("training.steps = {} instead of {}, now that the run has measured its speed and its text", steps, budget.steps);
  budget.steps = steps;
  run.checkpointer.correct_setting("training.steps", std::to_string(steps));
}

}  // namespace rhea
