// The function behind the Reward of build_reward(). It knows its parts, so that each is logged by name, and the program that
// plays episodes. A recipe's own Reward has neither.
#pragma once

#include "rhea/finetune/grpo/rewards.h"
#include "rhea/finetune/grpo/rollouts.h"

#include <memory>

namespace rhea {

class RewardProgram;

struct RewardSum {
  struct Part {
    std::string name;
    double weight = 1;
    Reward reward = {};  // has no function if it is the program
  };

  std::vector<Part> parts = {};
  std::shared_ptr<RewardProgram> program = nullptr;
  std::int64_t max_turns = 1;
  double turn_timeout_seconds = 0;
  std::int64_t context = 0;     // of an episode, where that is less than the model's; 0: it is not
  std::string definition = {};  // the settings and the scripts that decide the rewards

  [[nodiscard]] std::vector<EpisodeScore> scores(std::span<const Rollout> batch) const;
  std::vector<double> operator()(std::span<const Rollout> rollouts) const;
};

// Hashes the scripts and Python modules that a reward command names. Its other files may be outputs.
std::uint64_t hash_of_scripts(const GrpoSection& config);

// Identifies a reward of build_reward() without showing its command, which may hold a key.
std::string reward_fingerprint(const Reward& reward);

bool plays_episodes(const Reward& reward);

// Sets the batch's rewards, and their parts. Throws Error if the reward function fails.
void score_batch(const Reward& reward, std::span<Rollout> batch);

}  // namespace rhea
