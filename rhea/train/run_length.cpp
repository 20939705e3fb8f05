#include "rhea/train/run_length.h"

#include "rhea/core/log.h"
#include "rhea/core/printable.h"
#include "rhea/optim/lr_schedule.h"
#include "rhea/train/budget.h"
#include "rhea/train/progress.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

namespace rhea {
namespace {

// After how many steps `left` is used up, by steps that take `each` of it. 0: not known.
std::int64_t steps_for(double left, double each) {
  return each > 0 ? static_cast<std::int64_t>(std::ceil(std::max(left, 0.0) / each)) : 0;
}

// What a step takes at present, with its share of validations and saves. Only the later half of the time that this process has
// trained counts (at most three quarters), so that a stall is forgotten. None while there is too little to tell by.
std::optional<double> step_seconds(Pace& pace, double seconds) {
  constexpr std::int64_t kSlowFirst = 3, kMeasured = 5;
  const Pace::Mark now{.steps = ++pace.steps, .seconds = seconds};
  if (now.steps <= kSlowFirst) {
    pace.begin = pace.from = pace.halfway = now;
    return std::nullopt;
  }
  if (now.seconds - pace.begin.seconds >= 2 * (pace.halfway.seconds - pace.begin.seconds)) {
    pace.from = std::exchange(pace.halfway, now);
  }
  const std::int64_t steps = now.steps - pace.from.steps;
  return steps >= kMeasured ? std::optional((now.seconds - pace.from.seconds) / static_cast<double>(steps)) : std::nullopt;
}

// The step that the time will last for. Nothing is said before a twentieth of the time is over.
std::optional<std::int64_t> last_step_in_time(Progress& progress, const Budget& budget) {
  const auto each = step_seconds(progress.pace, progress.seconds);
  if (!each || progress.seconds < budget.seconds / 20) {
    return std::nullopt;
  }
  return progress.step + std::llround((budget.seconds - progress.seconds) / *each);
}

// The step after which the first of the budgets that are known in steps ends the run; 0: none is.
std::int64_t run_length(const Progress& progress, const Budget& budget, std::optional<std::int64_t> data_steps_left) {
  std::int64_t length = budget.steps;
  const auto consider = [&length](std::int64_t step) { length = length > 0 ? std::min(length, step) : step; };
  if (budget.tokens > 0 && budget.step_tokens > 0) {
    consider(progress.step +
             steps_for(static_cast<double>(budget.tokens - progress.tokens), static_cast<double>(budget.step_tokens)));
  }
  if (budget.flops > 0 && budget.step_flops > 0) {
    consider(progress.step + steps_for(budget.flops - progress.flops, budget.step_flops));
  }
  if (data_steps_left) {
    consider(progress.step + *data_steps_left);
  }
  if (budget.seconds > 0 && has_last_step(progress, budget)) {
    consider(progress.last_step);
  }
  if (budget.finds_length && progress.found_last_step > 0) {
    consider(progress.found_last_step);
  }
  return length;
}

// Sets progress.last_step right before the decay begins, unless the run ends earlier, after step `length`; and again when the
// speed has changed a lot.
void turn_seconds_into_steps(Progress& progress, const Budget& budget, std::int64_t length, const LrSchedule& schedule) {
  const auto in_time = last_step_in_time(progress, budget);
  if (!in_time || *in_time <= progress.step) {
    return;
  }
  if (has_last_step(progress, budget)) {
    const std::int64_t tolerated = std::max((progress.last_step - progress.step) / 5, progress.last_step / 50);
    if (std::abs(*in_time - progress.last_step) <= tolerated) {
      return;
    }
    log_info("the speed has changed: training.max_seconds = {} is over after step {}, not {}", budget.seconds,
             with_thousands(*in_time), with_thousands(progress.last_step));
  } else {
    const std::int64_t before_schedule = progress.step - progress.schedule_step;
    const bool ends_the_run = length == 0 || *in_time < length;
    if (!ends_the_run || progress.schedule_step < schedule.first_decaying_step(*in_time - before_schedule)) {
      return;
    }
    log_info("the learning rate decays from here on: at the present speed, training.max_seconds = {} is over after step {}",
             budget.seconds, with_thousands(*in_time));
  }
  progress.last_step = *in_time;
  progress.last_step_for_seconds = budget.seconds;
}

void fit_schedule(Progress& progress, const Budget& budget, std::optional<std::int64_t> data_steps_left, LrSchedule& schedule) {
  const std::int64_t before_schedule = progress.step - progress.schedule_step;
  const std::int64_t length = run_length(progress, budget, data_steps_left);
  progress.planned_steps = length;
  if (length > before_schedule && schedule.follows_run()) {
    schedule.set_total_steps(length - before_schedule);
  }
}

}  // namespace

void plan_run_length(Progress& progress, const Budget& budget, std::optional<std::int64_t> data_steps_left,
                     LrSchedule& schedule) {
  if (budget.seconds > 0 && schedule.follows_run()) {
    turn_seconds_into_steps(progress, budget, run_length(progress, budget, data_steps_left), schedule);
  }
  fit_schedule(progress, budget, data_steps_left, schedule);
}

void plan_larger_steps(Progress& progress, Budget budget, std::int64_t batches, std::optional<std::int64_t> data_steps_left,
                       LrSchedule& schedule) {
  budget.step_tokens *= batches;
  budget.step_flops *= static_cast<double>(batches);
  if (data_steps_left) {
    data_steps_left = 1 + steps_for(static_cast<double>(*data_steps_left), static_cast<double>(batches));
  }
  fit_schedule(progress, budget, data_steps_left, schedule);
}

}  // namespace rhea
