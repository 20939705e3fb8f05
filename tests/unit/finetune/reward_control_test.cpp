// A model that ignores its input ties with the control of a reward, and a good one beats it.
#include "rhea/finetune/grpo/reward_control.h"

#include "rhea/eval/run_data.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/finetune/grpo/run_reward.h"
#include "rhea/models/gpt2.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <gtest/gtest.h>

#include <numeric>

namespace rhea {
namespace {

// Ends an episode at the turn that its reference names. The reward identifies all its tokens.
constexpr const char* kCountingEnvironment = R"(python3 -Suc '
import json, sys
for r in map(json.loads, sys.stdin.buffer):
    if r["final"] or r["turn"] == int(r["reference"]):
        print(hash(tuple(r["tokens"])) % 1000003)
    else:
        print(json.dumps({"messages": [{"role": "user", "content": str(r["turn"])}]} if r["turn"] else {}))')";

class RewardControl : public testing::Test {
 protected:
  static constexpr std::int64_t kVocab = 257;

  RewardControl() {
    for (const Linear& linear : model.linears()) {
      linear.weight->initializer = Initializer::normal(0.2);
    }
    model.materialize(at::kCPU, 3);
    write_file(folder.path() / "chat_template.jinja", "{% for m in messages %}{{ m.content }}<end>{% endfor %}");
    TaskOrigin origin;
    origin.dataset.format = "prompt";
    task.origin = std::make_shared<const TaskOrigin>(origin);
    task.example = [this](std::int64_t i, std::int64_t /*context*/) { return examples.at(i); };
    std::iota(task.end_tokens.begin(), task.end_tokens.end(), 0);  // so a response is one token
  }

  void add_example(const std::string& prompt, const std::string& reference, std::int64_t limit = 40) {
    examples.push_back({.index = task.size++,
                        .reference = reference,
                        .prompt = tokenizer->encode(prompt),
                        .max_new_tokens = limit,
                        .columns = R"({"prompt": "?"})"});
  }

  static Reward program(const std::string& command, std::int64_t max_turns) {
    GrpoSection config;
    config.rewards = {"program"};
    config.reward_command = command;
    config.max_turns = max_turns;
    return build_reward(config);
  }

  static std::vector<double> scores(const std::vector<Outcome>& outcomes, const char* name = "reward") {
    std::vector<double> values;
    for (const Outcome& outcome : outcomes) {
      values.push_back(outcome.scores.at(name));
    }
    return values;
  }

  // The references are a, b, c and so on, and each response is one letter.
  std::vector<Outcome> control_of(std::string_view letters, const Reward& reward, Model* local) {
    task.size = 0;
    examples.clear();
    std::vector<Outcome> outcomes;
    for (const char letter : letters) {
      add_example("?", std::string(1, static_cast<char>('a' + task.size)));
      const std::string text(1, letter);
      outcomes.push_back({.reference = examples.back().reference, .text = text, .generated = {tokenizer->encode(text).at(0), 0}});
    }
    return score_borrowed_responses(reward, task, *tokenizer, outcomes, local, {});
  }

  // Returns the rewards of the model and of its control.
  std::pair<std::vector<double>, std::vector<double>> play() {
    const Reward reward = program(kCountingEnvironment, 5);
    const std::vector<Outcome> own = play_run_episodes(reward, task, *tokenizer, model, options);
    return {scores(own), scores(score_borrowed_responses(reward, task, *tokenizer, own, &model, options))};
  }

  test::Folder folder;
  std::unique_ptr<Tokenizer> tokenizer =
      folder.load(train_bpe(test::texts({}), {.vocab_size = kVocab, .special_tokens = {"<end>"}}));
  Gpt2 model{Gpt2Args{.dim = 32, .layers = 2, .heads = 2, .vocab_size = kVocab, .max_seq_len = 64}};
  Task task{.kind = TaskKind::kGeneration, .end_tokens = std::vector<std::int32_t>(kVocab)};
  std::vector<Example> examples;
  RunTaskOptions options{.batch_size = 3, .cache_tokens = 512};
};

TEST_F(RewardControl, OnlyAConstantResponseKeepsItsReward) {
  const Reward exact_match = build_reward(GrpoSection());
  for (Model* local : std::vector<Model*>{&model, nullptr}) {
    EXPECT_EQ(scores(control_of("bbbb", exact_match, local)), (std::vector<double>{0, 1, 0, 0}));
    EXPECT_EQ(scores(control_of("abcd", exact_match, local)), (std::vector<double>{0, 0, 0, 0}));
    EXPECT_EQ(scores(control_of("a", exact_match, local)), std::vector<double>{1});
  }
}

TEST_F(RewardControl, MayBeAllNullButMustNotFail) {
  const std::vector<Outcome> control = control_of("ab", program("while read -r line; do echo null; done", 1), &model);
  EXPECT_EQ(scores(control), (std::vector<double>{0, 0}));
  EXPECT_EQ(scores(control, kUnscored), (std::vector<double>{1, 1}));
  EXPECT_THROW(control_of("ab", program("exit 3", 1), &model), Error);
}

TEST_F(RewardControl, ABlindModelTiesInEpisodesOfAnyLength) {
  for (const char* turns : {"1", "4", "2", "1", "3", "9", "2"}) {
    add_example("same", turns);
  }
  add_example(std::string(100, 'x'), "1");  // which is too long to be played
  const auto [own, control] = play();
  EXPECT_EQ(own, control);
}

TEST_F(RewardControl, AnEpisodeGetsAllTurnsOfAnother) {
  add_example("one", "3");
  add_example("another prompt", "3");
  const auto [own, control] = play();
  EXPECT_NE(own[0], own[1]);
  EXPECT_EQ(control, (std::vector{own[1], own[0]}));
}

TEST_F(RewardControl, EachEpisodeHasItsOwnLimit) {
  add_example("same", "3");
  add_example("same", "3", /*limit=*/2);
  const std::vector<Outcome> own = play_run_episodes(program(kCountingEnvironment, 5), task, *tokenizer, model, options);
  EXPECT_FALSE(own[0].is_cut_off);
  EXPECT_TRUE(own[1].is_cut_off);
}

}  // namespace
}  // namespace rhea
