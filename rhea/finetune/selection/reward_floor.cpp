#include "rhea/finetune/selection/reward_floor.h"

#include "rhea/core/error.h"
#include "rhea/core/json_text.h"
#include "rhea/core/log.h"
#include "rhea/eval/scores/run_task.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

bool lacks_reward(const Outcome& outcome) {
  const auto reward = outcome.scores.find("reward");
  return reward != outcome.scores.end() && (std::isnan(reward->second) || outcome.scores.contains(kUnscored));
}

double entry_value(const EvalEntry& entry, const char* name) {
  return entry.values.contains(name) ? entry.values.at(name) : 0;
}

// The mean bounds a floor that the entry does not record.
double floor_of_entry(const EvalEntry& entry) {
  return std::min(entry_value(entry, kRewardFloor), entry.values.at("reward"));
}

std::pair<double, double> rank_at_floor(const EvalEntry& entry, double floor) {
  const double unscored = entry_value(entry, kUnscoredShare);
  return {entry.values.at("reward") + (unscored * (floor - floor_of_entry(entry))), -unscored};
}

}  // namespace

double reward_floor(std::span<const Outcome> outcomes) {
  double floor = 0;
  for (const Outcome& outcome : outcomes) {
    if (outcome.scores.contains("reward")) {
      floor = std::fmin(floor, outcome.scores.at("reward"));
    }
  }
  return floor;
}

std::int64_t apply_reward_floor(std::span<Outcome> outcomes, double floor) {
  std::int64_t unscored = 0;
  for (Outcome& outcome : outcomes) {
    if (lacks_reward(outcome)) {
      outcome.scores["reward"] = floor;
      outcome.scores[kUnscored] = 1;
      ++unscored;
    }
  }
  return unscored;
}

void fill_null_rewards(std::span<Outcome> outcomes) {
  const auto is_null = [](const Outcome& outcome) { return std::isnan(outcome.scores.at("reward")); };
  if (!outcomes.empty() && std::ranges::all_of(outcomes, is_null)) {
    fail(
        "the reward is null for all {} evaluated prompts, so the model has no score. Return 0 for a wrong response, not null or "
        "None",
        outcomes.size());
  }
  const double floor = reward_floor(outcomes);
  const std::int64_t unscored = apply_reward_floor(outcomes, floor);
  if (unscored > 0 && log_rank() == 0) {
    log_warning(
        "the reward is null for {} of {} evaluated prompts. They count as failures, and get the lower of 0 and the lowest reward",
        unscored, outcomes.size());
  }
}

EvalEntry with_reward_floor(EvalEntry entry, std::span<const Outcome> outcomes) {
  const auto add = [&entry](const char* name, double value) {
    auto line = parse_ordered_json(entry.line);
    line[name] = value;
    entry.line = dump_json(line);
    entry.values[name] = value;
  };
  if (const auto unscored = std::ranges::count_if(outcomes, lacks_reward); unscored > 0) {
    add(kUnscoredShare, static_cast<double>(unscored) / static_cast<double>(outcomes.size()));
  }
  if (const double floor = reward_floor(outcomes); floor < 0) {
    add(kRewardFloor, floor);
  }
  return entry;
}

std::optional<bool> wins_by_reward(const EvalEntry& a, const EvalEntry& b) {
  const double floor = std::min(floor_of_entry(a), floor_of_entry(b));
  const auto first = rank_at_floor(a, floor);
  const auto second = rank_at_floor(b, floor);
  return first == second ? std::nullopt : std::optional(first > second);
}

}  // namespace rhea
