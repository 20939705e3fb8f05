#include "rhea/optim/lr_schedule.h"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "rhea/core/error.h"
#include "rhea/core/log.h"

namespace rhea {
namespace {

void check(const LrScheduleOptions& options, std::int64_t total_steps) {
  if (total_steps < 1) {
    fail_usage("lr_scheduler: expected at least one step in total, found {}", total_steps);
  }
  if (options.warmup_steps < 0) {
    fail_usage("lr_scheduler.warmup_steps: expected 0 or more, found {}", options.warmup_steps);
  }
  if (options.decay_ratio && !(*options.decay_ratio >= 0 && *options.decay_ratio <= 1)) {
    fail_usage("lr_scheduler.decay_ratio: expected a number in [0, 1], found {}", *options.decay_ratio);
  }
  if (!(options.min_lr_factor >= 0 && options.min_lr_factor <= 1)) {
    fail_usage("lr_scheduler.min_lr_factor: expected a number in [0, 1], found {}", options.min_lr_factor);
  }
}

}  // namespace

LrSchedule::LrSchedule(const LrScheduleOptions& options, std::int64_t total_steps, bool starts_at_zero)
    : options_(options), starts_at_zero_(starts_at_zero) {
  check(options, total_steps);
  if (options.decay_type == "linear") {
    type_ = Decay::kLinear;
  } else if (options.decay_type == "sqrt") {
    type_ = Decay::kSqrt;
  } else if (options.decay_type == "cosine") {
    type_ = Decay::kCosine;
  } else {
    fail_usage("lr_scheduler.decay_type: expected \"linear\", \"sqrt\" or \"cosine\", found \"{}\"", options.decay_type);
  }
  set_total_steps(total_steps);
}

LrSchedule::Parts LrSchedule::parts_of(std::int64_t total_steps) const {
  Parts parts;
  parts.warmup = std::min(options_.warmup_steps, total_steps);
  parts.decay = total_steps - parts.warmup;
  if (options_.decay_ratio) {
    // Halves to even, as Python's round().
    const auto asked = static_cast<std::int64_t>(std::nearbyint(static_cast<double>(total_steps) * *options_.decay_ratio));
    parts.decay = std::min(asked, parts.decay);
  }
  parts.stable = total_steps + 1 - parts.warmup - parts.decay;
  return parts;
}

void LrSchedule::set_total_steps(std::int64_t total_steps) {
  if (total_steps == total_) {
    return;
  }
  total_ = total_steps;
  parts_ = parts_of(total_);
  if (options_.warmup_steps > total_ && warnings_left_ > 0) {
    --warnings_left_;
    log_warning("lr_scheduler.warmup_steps = {} is more than the {} steps of the run: {}", options_.warmup_steps, total_,
                starts_at_zero_ ? "it ends within the warmup" : fmt::format("the warmup is cut to {}", total_));
  }
  const double asked = std::nearbyint(static_cast<double>(total_) * options_.decay_ratio.value_or(0));
  if (asked > static_cast<double>(parts_.decay) && warnings_left_ > 0) {
    --warnings_left_;
    log_warning("lr_scheduler: {} warmup steps and {} decay steps are more than the {} steps of the run: the decay is cut to {}",
                parts_.warmup, asked, total_, parts_.decay);
  }
}

std::int64_t LrSchedule::first_decaying_step(std::int64_t total_steps) const {
  const Parts parts = parts_of(total_steps);
  return parts.warmup + parts.stable;
}

double LrSchedule::factor(std::int64_t step0) const {
  const std::int64_t step = std::min(step0, total_ - 1);
  const auto& [warmup, stable, decay] = parts_;
  if (step < warmup && starts_at_zero_) {
    return static_cast<double>(step) / static_cast<double>(options_.warmup_steps);
  }
  if (step < warmup) {
    return static_cast<double>(step + 1) / static_cast<double>(warmup);
  }
  if (step < warmup + stable) {
    return 1.0;
  }
  const double progress = static_cast<double>(step + 1 - (warmup + stable)) / static_cast<double>(decay);
  double shape = 1.0;
  switch (type_) {
    case Decay::kLinear: shape = 1.0 - progress; break;
    case Decay::kSqrt: shape = 1.0 - std::sqrt(progress); break;
    case Decay::kCosine: shape = 0.5 * (1.0 + std::cos(std::numbers::pi * progress)); break;
  }
  return options_.min_lr_factor + (1.0 - options_.min_lr_factor) * shape;
}

}  // namespace rhea
