#include "rhea/finetune/grpo/reward_sum.h"

#include "rhea/core/error.h"
#include "rhea/finetune/grpo/reward_program.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

std::vector<EpisodeScore> unnamed_scores(const std::vector<double>& rewards) {
  std::vector<EpisodeScore> scores(rewards.size());
  std::ranges::transform(rewards, scores.begin(), [](double reward) { return EpisodeScore{.reward = reward}; });
  return scores;
}

}  // namespace

std::vector<EpisodeScore> RewardSum::scores(std::span<const Rollout> batch) const {
  std::vector<EpisodeScore> sums(batch.size());
  for (const Part& part : parts) {
    const auto own = part.reward.score ? unnamed_scores(part.reward.score(batch)) : program->score(batch);
    for (std::size_t i = 0; i < sums.size(); ++i) {
      sums[i].reward = add_reward(sums[i].reward, part.weight * own[i].reward);
      sums[i].parts.insert(sums[i].parts.end(), own[i].parts.begin(), own[i].parts.end());
      if (own[i].parts.empty() && parts.size() > 1) {
        sums[i].parts.emplace_back(part.name, own[i].reward);
      }
    }
  }
  return sums;
}

std::vector<double> RewardSum::operator()(std::span<const Rollout> rollouts) const {
  std::vector<double> rewards(rollouts.size());
  std::ranges::transform(scores(rollouts), rewards.begin(), &EpisodeScore::reward);
  return rewards;
}

bool plays_episodes(const Reward& reward) {
  const auto* sum = reward.score.target<RewardSum>();
  return sum != nullptr && sum->max_turns > 1;
}

void score_batch(const Reward& reward, std::span<Rollout> batch) {
  const auto* sum = reward.score.target<RewardSum>();
  std::vector<EpisodeScore> scores;
  try {
    scores = sum != nullptr ? sum->scores(batch) : unnamed_scores(reward.score(batch));
  } catch (const std::exception& error) {
    fail("the reward function failed: {}", error.what());
  }
  const auto is_valid = [sum](const EpisodeScore& score) {
    return std::isfinite(score.reward) || (sum != nullptr && std::isnan(score.reward));
  };
  if (scores.size() != batch.size() || !std::ranges::all_of(scores, is_valid)) {
    fail("the reward function did not return one finite number per completion");
  }
  for (std::size_t i = 0; i < batch.size(); ++i) {
    batch[i].reward = scores[i].reward;
    batch[i].rewards = std::move(scores[i].parts);
  }
}

}  // namespace rhea
