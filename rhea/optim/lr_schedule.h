// The learning rate schedule: linear warmup, stable, decay.
//
// factor(s), s = 0 for the first step, is what the peak learning rate is multiplied by:
//   s < warmup             (s + 1) / warmup
//   s < warmup + stable    1
//   then                   min + (1 - min) * f(p), p = (s + 1 - warmup - stable) / decay
//                          f: linear 1 - p, sqrt 1 - sqrt(p), cosine (1 + cos(pi p)) / 2
// with stable = total + 1 - warmup - decay: one virtual step more than there are, so that the last step's factor is
// not 0. From `total` on the factor stays at the last step's: a budget in tokens or time may overrun its estimate.
// A value: no state to save beyond the step, and the number of steps where the run finds that out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

struct LrScheduleOptions {
  std::int64_t warmup_steps = 200;
  std::optional<double> decay_ratio = std::nullopt;  // share of all steps that decay, [0, 1]; none: everything after the warmup
  std::string decay_type = "linear";                 // "linear", "sqrt" or "cosine"
  double min_lr_factor = 0.0;                        // where the decay ends, [0, 1]
  bool follows_run = true;                           // false: total_steps stays what it is, however long the run is
};

class LrSchedule {
 public:
  // total_steps >= 1. A warmup longer than that is cut to it, and a decay that does not fit beside the warmup is
  // shortened, each with a warning. Throws UsageError for values out of range, naming the [lr_scheduler] key.
  // With `starts_at_zero`, the warmup is s / warmup_steps instead, however short the run is.
  LrSchedule(const LrScheduleOptions& options, std::int64_t total_steps, bool starts_at_zero = false);

  // step0 >= 0. In (0, 1], or [min_lr_factor, 1] once it decays.
  double factor(std::int64_t step0) const;

  bool follows_run() const { return options_.follows_run; }
  // The run turned out to have another length. Warns as the constructor does.
  void set_total_steps(std::int64_t total_steps);
  // The first step0 below the peak after the warmup, if there were that many steps in all.
  std::int64_t first_decaying_step(std::int64_t total_steps) const;

 private:
  enum class Decay { kLinear, kSqrt, kCosine };

  struct Parts {
    std::int64_t warmup = 0, stable = 0, decay = 0;
  };
  Parts parts_of(std::int64_t total_steps) const;

  LrScheduleOptions options_;
  bool starts_at_zero_;
  int warnings_left_ = 3;  // a batch ramp changes the length in each step
  std::int64_t total_ = 0;
  Parts parts_;
  Decay type_;
};

}  // namespace rhea
