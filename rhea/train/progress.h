// How far a run has come.
#pragma once

#include "rhea/metrics/step_metrics.h"
#include "rhea/train/budget.h"

#include <chrono>
#include <cstdint>
#include <limits>
#include <utility>

namespace rhea {

// What the present speed is measured from: places in the run, each with the steps that this process had made by then.
struct Pace {
  struct Mark {
    std::int64_t steps = 0;
    double seconds = 0.0;
  };
  std::int64_t steps = 0;
  Mark begin, from, halfway;
};

struct Progress {
  std::int64_t step = 0;           // steps made (skipped ones counted)
  std::int64_t schedule_step = 0;  // place in the learning-rate schedule: step, unless the schedule began again
  std::int64_t tokens = 0;         // processed by all ranks
  double flops = 0.0;              // spent by all ranks, by the model's causal formula
  double seconds = 0.0;            // training time, earlier parts of a resumed run included
  double loss = std::numeric_limits<double>::infinity();  // token mean of the last step whose global loss was computed
  std::int64_t skipped_steps = 0;                         // steps without an update
  Pace pace = {};                                         // of this process; not saved
  std::int64_t last_step = 0;           // a budget of seconds, once it has become a number of steps (run_length.h); 0: not yet
  double last_step_for_seconds = 0;     // that budget
  std::int64_t planned_steps = 0;       // the step that ends the run, as far as that is known now; 0: it is not. Not saved
  bool stopped = false;                 // somebody asked for it (SIGINT, SIGTERM); not saved
  bool stopped_early = false;           // held-out scores no longer improve (eval.patience); not saved
  std::int64_t found_last_step = 0;     // by eval.find_length, once the held-out examples no longer improve; 0: not yet
  std::int64_t earliest_last_step = 0;  // while that is open; 0: it is not. Not saved
  Peak peak_loss = {};                  // since the last logged step
  Peak peak_grad_norm = {};
};

// Adds up training time across the parts of a resumed run.
class TrainingClock {
 public:
  explicit TrainingClock(double seconds_before) : before_(seconds_before) {}
  double seconds() const { return before_ + std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count(); }

  // Leaves the time until the first call out: that of a recipe's setup. begin_step() calls it.
  void start_once() {
    if (!std::exchange(has_started_, true)) {
      start_ = std::chrono::steady_clock::now();
    }
  }

 private:
  bool has_started_ = false;
  double before_;
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

}  // namespace rhea
