// Rollouts together with what the public Rollout has no member for.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rhea {

// A reward that is null. It takes no part in its group's mean, and its advantage is 0.
inline constexpr double kNoReward = std::numeric_limits<double>::quiet_NaN();

// Adds as if a null were absent.
inline double add_reward(double sum, double reward) {
  if (std::isnan(reward)) {
    return sum;
  }
  return std::isnan(sum) ? reward : sum + reward;
}

using NamedRewards = std::vector<std::pair<std::string, double>>;

struct EpisodeScore {
  double reward = kNoReward;
  NamedRewards parts = {};  // before their weights
};

struct EpisodeDetails {
  std::vector<bool> is_sampled = {};  // of each token; false for those of the replies
  std::vector<float> logprobs = {};   // of each token when it was sampled, before the temperature
  NamedRewards rewards = {};

  // The rest is set only with an environment.
  std::int64_t episode = 0;  // counts from 1 for as long as the program runs
  std::int64_t turns = 0;
  std::vector<jinja::Value> prompt_messages = {};
  std::vector<jinja::Value> messages = {};  // that follow them
  jinja::Value tools = {};
  std::optional<EpisodeScore> score_of_program = {};  // with which it has ended the episode
  bool has_timed_out = false;
};

// Both have one element per rollout.
struct EpisodeBatch {
  std::vector<Rollout> rollouts = {};
  std::vector<EpisodeDetails> details = {};
  std::optional<double> kl_sum = {};  // over the sampled tokens, in the steps that measure it

  [[nodiscard]] std::size_t size() const { return rollouts.size(); }
  void add(Rollout rollout, EpisodeDetails detail) {
    rollouts.push_back(std::move(rollout));
    details.push_back(std::move(detail));
  }
};

// Returns a batch in which every token was sampled.
inline EpisodeBatch batch_of(std::span<const Rollout> rollouts) {
  EpisodeBatch batch;
  for (const Rollout& rollout : rollouts) {
    batch.add(rollout, {.is_sampled = std::vector(rollout.tokens.size(), true)});
  }
  return batch;
}

inline std::int64_t sampled_tokens(const EpisodeDetails& details) {
  return std::ranges::count(details.is_sampled, true);
}

// Tells whether two completions of the group have different rewards.
inline bool has_signal(std::span<const Rollout> group) {
  const auto first = std::ranges::find_if(group, [](const Rollout& rollout) { return !std::isnan(rollout.reward); });
  const auto differs = [first](const Rollout& rollout) { return !std::isnan(rollout.reward) && rollout.reward != first->reward; };
  return std::any_of(first, group.end(), differs);
}

}  // namespace rhea
