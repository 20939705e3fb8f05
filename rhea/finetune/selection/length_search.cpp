#include "rhea/finetune/selection/length_search.h"

#include "rhea/train/validate.h"

#include <algorithm>
#include <cmath>
#include <limits>

namespace rhea {
namespace {

constexpr double kCheckOverhead = 0.06;     // of the work of training, at most
constexpr double kOftenRight = 0.25;        // reference_probability
constexpr double kLossAfterDoubling = 0.8;  // relative: a loss that falls more slowly with the steps is no gain
constexpr double kProbabilityGain = 0.02;

// Has NaN for a score that was not finite, which never counts as a gain.
struct CheckScores {
  double loss = std::numeric_limits<double>::infinity();
  double probability = 0;
};

CheckScores scores_of(const EvalEntry& entry) {
  const auto value = [&entry](const char* name) { return entry.values.contains(name) ? entry.values.at(name) : NAN; };
  return {.loss = value("loss"), .probability = value(kReferenceProbability)};
}

// `growth` is the ratio of this check's step to that of the one before.
bool is_gain(const CheckScores& now, const CheckScores& best, double growth) {
  const bool has_lower_loss = now.loss < std::pow(kLossAfterDoubling, std::log2(growth)) * best.loss;
  const bool has_better_answers = now.probability >= kOftenRight && now.probability > best.probability + kProbabilityGain;
  return has_lower_loss || has_better_answers;
}

}  // namespace

SelectionRule length_search_rule() {
  return {
      .metric = {.name = "loss", .higher_is_better = false}, .preferred = kReferenceProbability, .preferred_from = kOftenRight};
}

// Gains shrink as a run goes on, so the checks move apart with it. The decay has no checks, so it helps to pay for them.
std::int64_t LengthSearch::next_check(std::int64_t step) const {
  const double check_steps = kForwardCost * static_cast<double>(check_tokens) / static_cast<double>(step_tokens);
  const auto affordable = static_cast<std::int64_t>(std::ceil(check_steps * (1 - decay_ratio) / kCheckOverhead));
  const std::int64_t interval = std::max({affordable, (epoch_steps + 1) / 2, warmup_steps, std::int64_t{1}});
  std::int64_t check = interval;
  while (check <= step) {
    check += std::max(interval, check / 4);
  }
  return check;
}

// Where answers are often right, the few wrong ones make the scores noisy, so one check without a gain is not enough.
bool LengthSearch::is_plateau(std::span<const EvalEntry> history, std::int64_t step) const {
  CheckScores best;
  std::int64_t previous_step = 1;
  int checks_without_gain = 0;
  for (const EvalEntry& entry : history) {
    if (entry.step > step || !is_check(entry.step)) {
      continue;
    }
    const CheckScores now = scores_of(entry);
    const double growth = static_cast<double>(entry.step) / static_cast<double>(previous_step);
    checks_without_gain = is_gain(now, best, growth) ? 0 : checks_without_gain + 1;
    previous_step = entry.step;
    best = {.loss = std::fmin(best.loss, now.loss), .probability = std::fmax(best.probability, now.probability)};
  }
  return checks_without_gain >= (best.probability >= kOftenRight ? 2 : 1);
}

std::int64_t LengthSearch::last_step(std::int64_t step) const {
  return std::max(epoch_steps, static_cast<std::int64_t>(std::ceil(static_cast<double>(step) / (1 - decay_ratio))));
}

}  // namespace rhea
