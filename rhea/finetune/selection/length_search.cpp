// The schedule is warmup-stable-decay. The held-out examples are checked about every half epoch, and later whenever the run has
// grown by a quarter. A check counts as a gain in either of two cases:
//
//   - The lowest loss so far is at most kLossAfterDoubling times what it was at half as many steps.
//   - reference_probability has reached kOftenRight, and exceeds its earlier best by kProbabilityGain.
//
// reference_probability is the mean probability of a whole reference, which follows exact match with less noise. The decay starts
// at the first check without a gain, or at the second in a row if the scores are noisy. By default it takes as many steps again.
#include "rhea/finetune/selection/length_search.h"

#include "rhea/eval/scores/statistics.h"
#include "rhea/train/validate.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

namespace rhea {
namespace {

constexpr double kCheckOverhead = 0.06;     // of the work of training, at most
constexpr double kOftenRight = 0.25;        // reference_probability
constexpr double kLossAfterDoubling = 0.8;  // relative: a loss that falls more slowly with the steps is no gain
constexpr double kFewHardTokens = 0.5;      // a lower loss comes from few of the tokens
constexpr double kProbabilityGain = 0.02;

// Has NaN for a score that was not finite, which never counts as a gain.
struct CheckScores {
  std::int64_t step = 0;
  double loss = std::numeric_limits<double>::infinity();
  double probability = 0;

  [[nodiscard]] bool is_noisy() const { return loss < kFewHardTokens || probability >= kOftenRight; }
};

CheckScores scores_of(const EvalEntry& entry) {
  const auto value = [&entry](const char* name) { return entry.values.contains(name) ? entry.values.at(name) : NAN; };
  if (entry.values.contains(kObjectiveMetric)) {
    return {.step = entry.step, .loss = value(kObjectiveMetric)};
  }
  const char* loss = entry.values.contains(kValidationLossMetric) ? kValidationLossMetric : "loss";
  return {.step = entry.step, .loss = value(loss), .probability = value(kReferenceProbability)};
}

// `best` has the best scores up to each check. Comparing across a doubling of the steps lets one noisy check pass.
bool loss_still_falls(std::span<const CheckScores> best) {
  const CheckScores& now = best.back();
  const auto is_half_as_far = [&now](const CheckScores& check) { return 2 * check.step <= now.step; };
  const auto later = std::ranges::partition_point(best, is_half_as_far);
  if (later == best.begin()) {
    return std::isfinite(now.loss);
  }
  const CheckScores& before = *std::prev(later);
  const double doublings = std::log2(static_cast<double>(now.step) / static_cast<double>(before.step));
  return now.loss < std::pow(kLossAfterDoubling, doublings) * before.loss;
}

}  // namespace

bool has_noisy_scores(const EvalEntry& entry) {
  return scores_of(entry).is_noisy();
}

bool is_within_noise_of_best(const EvalEntry& last, const EvalEntry& best, std::int64_t examples) {
  const double highest = scores_of(best).probability;
  const double standard_error = std::sqrt(highest * (1 - highest) / static_cast<double>(examples));
  return scores_of(last).probability >= std::max(kOftenRight, highest - standard_error);
}

bool are_learned(std::span<const Outcome> outcomes, double probability) {
  const auto is_likeliest = [](const Outcome& outcome) { return std::exp(outcome.logprob) > 0.5; };
  return !outcomes.empty() && std::ranges::all_of(outcomes, is_likeliest) && reference_probability(outcomes).value >= probability;
}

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

// Where most tokens or many answers are right, the few wrong ones make the scores noisy, so one check without a gain is not
// enough.
bool LengthSearch::is_plateau(std::span<const EvalEntry> history, std::int64_t step) const {
  std::vector<CheckScores> bests;
  CheckScores best;
  int checks_without_gain = 0;
  for (const EvalEntry& entry : history) {
    if (entry.step > step || !is_check(entry.step)) {
      continue;
    }
    const CheckScores now = scores_of(entry);
    const bool has_better_answers = now.probability >= kOftenRight && now.probability > best.probability + kProbabilityGain;
    best = {
        .step = now.step, .loss = std::fmin(best.loss, now.loss), .probability = std::fmax(best.probability, now.probability)};
    bests.push_back(best);
    checks_without_gain = has_better_answers || loss_still_falls(bests) ? 0 : checks_without_gain + 1;
  }
  return checks_without_gain >= (best.is_noisy() ? 2 : 1);
}

std::int64_t LengthSearch::last_step(std::int64_t step) const {
  return std::max(epoch_steps, static_cast<std::int64_t>(std::ceil(static_cast<double>(step) / (1 - decay_ratio))));
}

}  // namespace rhea
