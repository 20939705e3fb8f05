// What a model writes inside a thought is neither an answer nor a stop string.
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/finetune/grpo/episodes/episode_chat.h"
#include "rhea/finetune/grpo/reward_metric.h"
#include "rhea/finetune/grpo/rewards.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

class Reasoning : public testing::Test {
 protected:
  using Ids = std::vector<std::int32_t>;
  static constexpr std::int32_t kOpen = 0, kClose = 1, kNewline = 2, kSeven = 3, kNine = 4, kGemma = 5, kCall = 6;

  Reasoning() { task.kind = TaskKind::kGeneration; }

  [[nodiscard]] Outcome judged(const Ids& prompt, const Ids& response) const {
    ExampleResults results;
    Completion& completion = results.response.emplace();
    for (const std::int32_t id : response) {
      completion.tokens.push_back({.id = id});
    }
    return Judge(task, *tokenizer).outcome({.reference = "7", .prompt = prompt}, results);
  }

  Task task;
  std::shared_ptr<const Tokenizer> tokenizer = test::Folder().load(R"({"decoder": {"type": "Fuse"}, "model": {"type": "BPE",
      "merges": [], "vocab": {"<think>": 0, "</think>": 1, "\n": 2, " 7": 3, " 9": 4, "<|channel>thought": 5,
                              "<tool_call>{\"name\": \"f\", \"arguments\": {}}</tool_call>": 6}}})");
};

TEST_F(Reasoning, AnEpisodeGetsHarmonyAsAMessage) {
  const jinja::Value message = parse_response(
      "<|channel|>analysis<|message|>Hm<|end|><|start|>assistant<|channel|>commentary to=functions.f json<|message|>{}", {});
  EXPECT_EQ(jinja::to_json(message, {}), R"({"role": "assistant", "content": "", "reasoning_content": "Hm", )"
                                         R"("tool_calls": [{"type": "function", "function": {"name": "f", "arguments": {}}}]})");
}

TEST_F(Reasoning, StopStringsApplyOnlyToTheAnswer) {
  task.matching.stop = {"\n"};
  EXPECT_EQ(judged({}, {kOpen, kSeven, kNewline, kClose, kNewline, kNine, kNewline, kSeven}).text, "9");
  EXPECT_EQ(judged({kOpen}, {kSeven, kNewline, kClose, kNewline, kNine, kNewline}).text, "9");
  EXPECT_EQ(judged({}, {kNewline, kSeven}).text, "") << "as in lm-eval";

  const Judge judge(task, *tokenizer);
  EXPECT_FALSE(judge.has_stopped("", Ids{kOpen, kNewline}));
  EXPECT_FALSE(judge.has_stopped("", Ids{kGemma, kNewline}));
  EXPECT_FALSE(judge.has_stopped("<think>", Ids{kSeven, kNewline}));
  EXPECT_FALSE(judge.has_stopped("<think>", Ids{kClose, kNewline}));
  EXPECT_TRUE(judge.has_stopped("<think>", Ids{kClose, kNine, kNewline}));
}

TEST_F(Reasoning, AnUnfinishedThoughtScoresNothing) {
  for (const char* pattern : {"", R"(\d)"}) {
    task.matching.extract_last = pattern;
    const Outcome finished = judged({kOpen, kNewline}, {kNine, kClose, kSeven});
    ASSERT_TRUE(finished.correct);
    for (const auto& [name, score] : finished.scores) {
      EXPECT_EQ(score, 1) << name;
      EXPECT_EQ(judged({}, {kOpen, kSeven}).scores.at(name), 0) << name;
      EXPECT_EQ(judged({kOpen, kNewline}, {kSeven}).scores.at(name), 0) << name;
      EXPECT_EQ(judged({kGemma, kNewline}, {kSeven}).scores.at(name), 0) << name;
    }
  }
}

TEST_F(Reasoning, AnUnfinishedThoughtCallsNoTool) {
  std::vector outcomes = {judged({kOpen}, {kClose, kCall}), judged({kOpen}, {kCall})};
  outcomes[0].reference = outcomes[1].reference = outcomes[0].text;
  add_structured_scores(task, outcomes);
  EXPECT_TRUE(outcomes[0].correct);
  EXPECT_FALSE(outcomes[1].correct);
}

TEST_F(Reasoning, AConstrainedLabelIsNoThought) {
  task.constrain = true;
  task.end_tokens = {kNewline};
  task.example = [](std::int64_t /*i*/, std::int64_t /*context*/) { return Example{.prompt = {kOpen}}; };
  const Outcome outcome = judged({kOpen}, {kSeven, kNewline});
  EXPECT_TRUE(outcome.correct);
  EXPECT_EQ(rollout_of(task, 0, outcome, *tokenizer, /*context=*/8).response, "7");
}

TEST_F(Reasoning, AnUnfinishedThoughtGetsNoReward) {
  GrpoSection config;
  config.rewards = {"number", "exact_match"};
  std::vector<Rollout> rollouts;
  for (const Ids& tokens : {Ids{kSeven}, Ids{kNine, kClose, kSeven}}) {
    rollouts.push_back({.prompt_tokens = {kOpen, kNewline}, .reference = "7", .tokens = tokens, .is_truncated = true});
    decode_completion(rollouts.back(), *tokenizer, {});
  }
  EXPECT_EQ(build_reward(config).score(rollouts), (std::vector<double>{0, 2}));
}

}  // namespace
}  // namespace rhea
