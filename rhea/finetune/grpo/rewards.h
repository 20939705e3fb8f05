// Reward functions for GRPO. In a copied recipe, a lambda replaces the built-in ones:
//
//   const Reward reward = reward_from([](const Rollout& rollout) { return rollout.response.size() < 80 ? 1.0 : 0.0; });
#pragma once

#include "rhea/config/recipes/grpo_config.h"
#include "rhea/eval/matching/reference.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace rhea {

struct Reward {
  // Returns one finite number per rollout. If it throws, the run saves and stops.
  std::function<std::vector<double>(std::span<const Rollout>)> score;
  // Returns what is wrong with a reference answer, or an empty string. It is asked about each at startup.
  std::function<std::string(const std::string& reference)> check_reference = [](const std::string&) { return std::string(); };
  // Returns what only all references of a dataset together show. May be null.
  std::function<std::optional<ReferenceProblem>(std::span<const std::string> references)> check_dataset = {};
};

Reward reward_from(std::function<double(const Rollout&)> score);

// Returns the weighted sum of grpo.rewards, and starts grpo.reward_command. Throws UsageError for a bad regular expression.
// The sum leaves out the program's nulls, and is NaN if nothing else is left.
Reward build_reward(const GrpoSection& config);

// Sets each advantage to the reward minus its group's mean. With `scales`, divides it by the group's standard deviation + 1e-4.
// A reward of NaN is left out of both, and its advantage is 0.
void compute_advantages(std::span<Rollout> rollouts, bool scales);

}  // namespace rhea
