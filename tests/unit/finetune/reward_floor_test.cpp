// A null reward is never a success.
#include "rhea/finetune/selection/reward_floor.h"

#include "rhea/core/error.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/reward_metric.h"
#include "rhea/finetune/grpo/rollouts.h"
#include "rhea/finetune/selection/model_selection.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

using NamedScores = std::map<std::string, double>;

std::vector<Outcome> filled_outcomes(const std::vector<double>& rewards) {
  std::vector<Outcome> outcomes;
  for (const double reward : rewards) {
    outcomes.push_back({.scores = {{"reward", reward}}});
  }
  fill_null_rewards(outcomes);
  return outcomes;
}

EvalEntry stored_entry(const std::vector<double>& rewards) {
  const std::vector<Outcome> outcomes = filled_outcomes(rewards);
  const EvalEntry entry = make_eval_entry(1, {}, compute_metrics(TaskKind::kGeneration, outcomes));
  return parse_eval_entry(with_reward_floor(entry, outcomes).line).value();
}

TEST(RewardFloor, IsTheLowerOfZeroAndTheLowestReward) {
  EXPECT_EQ(filled_outcomes({kNoReward, 1, 2})[0].scores, (NamedScores{{"reward", 0}, {kUnscored, 1}}));
  EXPECT_EQ(filled_outcomes({kNoReward, 1, -2})[0].scores, (NamedScores{{"reward", -2}, {kUnscored, 1}}));
  EXPECT_EQ(filled_outcomes({kNoReward, 1})[1].scores, (NamedScores{{"reward", 1}}));
  EXPECT_THROW(filled_outcomes({kNoReward, kNoReward}), Error);
}

TEST(RewardFloor, ReplacesTheRewardOfAFailedRequest) {
  std::vector<Outcome> outcomes = {{.scores = {{kUnscored, 1}}}};
  set_reward(outcomes[0], 5, /*has_references=*/false);
  fill_null_rewards(outcomes);
  EXPECT_EQ(outcomes[0].scores, (NamedScores{{"reward", 0}, {kUnscored, 1}}));
}

TEST(RewardFloor, WeightsThatAnswerLittleAreNotSelected) {
  const SelectionRule rule{.metric = {.name = "reward", .higher_is_better = true}};
  for (const auto& [right, wrong] : std::vector<std::pair<double, double>>{{1, 0}, {1, -9}, {0, -1}, {-1, -5}, {0, 0}}) {
    const EvalEntry silent = stored_entry({right, kNoReward, kNoReward, kNoReward});
    const EvalEntry good = stored_entry({right, right, right, wrong});
    EXPECT_TRUE(is_better(good, silent, rule)) << right << " " << wrong;
    EXPECT_FALSE(is_better(silent, good, rule)) << right << " " << wrong;
  }
}

}  // namespace
}  // namespace rhea
