// Estimates how long a run has left, with its validations and evaluations.
#pragma once

#include "rhea/core/progress_bar.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace rhea {

struct ScoringCost {
  // Returns the work that is left after `step` in a run that ends with `last_step`, in training steps.
  std::function<double(std::int64_t step, std::int64_t last_step)> steps_left;
};

class RunEstimate {
 public:
  void expect(ScoringCost cost) { costs_.push_back(std::move(cost)); }

  // After each step, at time `now` (seconds, any clock).
  void count_step(std::int64_t step, double now) { pace_.update(static_cast<double>(step), now); }

  // Returns the seconds after `step` for a run that ends between these two steps; below 0 while the pace is not known.
  [[nodiscard]] TimeRange time_left(std::int64_t step, std::int64_t earliest_last_step, std::int64_t last_step) const;

 private:
  [[nodiscard]] double seconds_until(std::int64_t step, std::int64_t last_step) const;

  TimeLeft pace_;
  std::vector<ScoringCost> costs_;
};

// Returns "40 s", "12 min" or "3.5 h", or two of them: "2 min to 9 min".
std::string duration_text(TimeRange time);

}  // namespace rhea
