// The built-in rewards of GRPO.
#include "rhea/finetune/grpo/rewards.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

double builtin_reward(const std::string& name, const std::string& response, const std::string& reference = "") {
  GrpoSection config;
  config.rewards = {name};
  const std::vector<Rollout> rollouts = {{.reference = reference, .response = response}};
  return build_reward(config).score(rollouts).front();
}

TEST(Rewards, ExactMatchTakesTheWholeResponse) {
  EXPECT_EQ(builtin_reward("exact_match", "Paris", "Paris"), 1);
  EXPECT_EQ(builtin_reward("exact_match", "Paris.", "Paris"), 0);
}

TEST(Rewards, NumberComparesTheLastNumbersByValue) {
  using Pair = std::pair<const char*, const char*>;
  for (const auto& [response, reference] : {Pair{"3 + 4 = 7.", "7"}, Pair{"$1,250.50", "5 * 250.1\n#### 1250.5"},
                                            Pair{"It is -03", "-3.0"}, Pair{".5", "0.50"}, Pair{"-0", "0"}}) {
    EXPECT_EQ(builtin_reward("number", response, reference), 1) << response;
  }
  for (const auto& [response, reference] :
       {Pair{"7 or 8", "7"}, Pair{"seven", "7"}, Pair{"9-4", "4"}, Pair{"1,2,3", "3"}, Pair{"-3", "3"}, Pair{"5", "\u22125"},
        Pair{"100", "10"}, Pair{"0.05", "0.5"}, Pair{"9007199254740993", "9007199254740992"}}) {
    EXPECT_EQ(builtin_reward("number", response, reference), 0) << response;
  }
}

TEST(Rewards, NumberRejectsReferencesThatItWouldMisread) {
  GrpoSection config;
  config.rewards = {"number"};
  const Reward reward = build_reward(config);
  for (const char* reference : {"3:45", "3, 4", R"(3\sqrt{2})", "2^{10}", R"(2\pi)"}) {
    EXPECT_NE(reward.check_reference(reference), "") << reference;
  }
  for (const char* reference : {R"(\boxed{7})", R"(\frac{1}{2} = 0.5)", R"(90^\circ)", "1,250", "1/2", R"($-\dfrac34$)"}) {
    EXPECT_EQ(reward.check_reference(reference), "") << reference;
  }
}

TEST(Rewards, JsonNeedsAnObjectOrArrayAndNothingElse) {
  EXPECT_EQ(builtin_reward("json", R"({"a": [1, null]})"), 1);
  EXPECT_EQ(builtin_reward("json", "[]"), 1);
  for (const char* response : {"", "5", R"({"a": 1} and more)", R"({"a": })", "{'a': 1}"}) {
    EXPECT_EQ(builtin_reward("json", response), 0) << response;
  }
}

TEST(Rewards, EqualRewardsHaveNoAdvantageDespiteRounding) {
  std::vector<Rollout> rollouts(7, {.reward = 0.1});
  compute_advantages(rollouts, /*scales=*/true);
  for (const Rollout& rollout : rollouts) {
    EXPECT_EQ(rollout.advantage, 0);
  }
}

}  // namespace
}  // namespace rhea
