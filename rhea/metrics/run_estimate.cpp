#include "rhea/metrics/run_estimate.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::string rounded_duration(double seconds) {
  constexpr double kMinute = 60;
  constexpr double kHour = 60 * kMinute;
  if (seconds < 1.5 * kMinute) {
    return fmt::format("{:.0f} s", std::ceil(seconds));
  }
  if (seconds < 1.5 * kHour) {
    return fmt::format("{:.0f} min", seconds / kMinute);
  }
  return fmt::format("{:.1f} h", seconds / kHour);
}

}  // namespace

double RunEstimate::seconds_until(std::int64_t step, std::int64_t last_step) const {
  auto steps = static_cast<double>(last_step - step);
  for (const ScoringCost& cost : costs_) {
    steps += cost.steps_left(step, last_step);
  }
  return steps * pace_.pace();
}

TimeRange RunEstimate::time_left(std::int64_t step, std::int64_t earliest_last_step, std::int64_t last_step) const {
  if (pace_.pace() < 0) {
    return {};
  }
  last_step = std::max(step, last_step);
  return {.least = seconds_until(step, std::clamp(earliest_last_step, step, last_step)), .most = seconds_until(step, last_step)};
}

std::string duration_text(TimeRange time) {
  const std::string least = rounded_duration(time.least);
  const std::string most = rounded_duration(time.most);
  return least == most ? most : fmt::format("{} to {}", least, most);
}

}  // namespace rhea
