// How log-probabilities and responses become the scores of an example.
#include "rhea/eval/scores/judge.h"

#include "rhea/eval/scores/nearest_example.h"
#include "tests/unit/tokenizers/fixtures.h"

namespace rhea::test {
namespace {

class Judging : public ::testing::Test {
 protected:
  [[nodiscard]] Outcome judge(const Task& task, const std::string& reference, const std::string& text,
                              FinishReason reason = FinishReason::kEndToken) const {
    Completion response;
    response.reason = reason;
    for (const std::int32_t id : tokenizer_->encode(text)) {
      response.tokens.push_back({.id = id});
    }
    return Judge(task, *tokenizer_).outcome({.reference = reference}, {.logprobs = {}, .response = response});
  }

  // Each question has itself as the reference.
  [[nodiscard]] Task echo_task(const std::vector<std::string>& questions) const {
    const auto example = [this, questions](std::int64_t i, std::int64_t /*context*/) {
      return Example{
          .question = questions[i], .reference = questions[i], .scored = {{.tokens = tokenizer_->encode(">" + questions[i])}}};
    };
    return {.kind = TaskKind::kGeneration, .size = std::ssize(questions), .example = example};
  }

  std::unique_ptr<Tokenizer> tokenizer_ = Folder().load(train_bpe(texts({}), {.vocab_size = 258}));
};

TEST_F(Judging, ChoicesAreNormalizedByCharactersAndPairsByTokens) {
  const Example example{.choices = {"ééé", "abcde"}, .gold = 1, .scored = {{.tokens = {1, 2}}, {.tokens = {1, 2, 3}}}};
  const ExampleResults results{.logprobs = {-3, -4.8}};
  const Outcome choice = Judge({.kind = TaskKind::kMultipleChoice}, *tokenizer_).outcome(example, results);
  EXPECT_EQ(choice.scores.at("acc"), 0);
  EXPECT_EQ(choice.scores.at("acc_norm"), 1);
  EXPECT_EQ(choice.logprob, -4.8);
  const Outcome pair = Judge({.kind = TaskKind::kPreference}, *tokenizer_).outcome(example, results);
  EXPECT_EQ(pair.scores.at("accuracy"), 1);
  EXPECT_EQ(pair.scores.at("accuracy_norm"), 0);
  EXPECT_EQ(pair.logprob, -3);
}

TEST_F(Judging, AResponseIsComparedWithItsReference) {
  const Task task{.kind = TaskKind::kGeneration};
  const Outcome wordy = judge(task, "12", "It is 12", FinishReason::kLength);
  EXPECT_EQ(wordy.scores.at("exact_match"), 0);
  EXPECT_EQ(wordy.scores.at("number_match"), 1);
  EXPECT_DOUBLE_EQ(wordy.scores.at("token_f1"), 0.5);
  EXPECT_TRUE(wordy.is_cut_off);
  EXPECT_EQ(judge(task, "12", " 12\n").scores.at("exact_match"), 1);
}

TEST_F(Judging, AWrongLabelDiffersFromNoLabel) {
  const Task task{.kind = TaskKind::kLabels, .labels = {{"yes", {}}, {"no", {}}}};
  for (const std::string response : {"yes", "no", "yes or no"}) {
    const Outcome outcome = judge(task, "yes", response);
    EXPECT_EQ(outcome.scores.at("accuracy"), response == "yes" ? 1 : 0);
    EXPECT_EQ(outcome.scores.at("valid_label"), response == "yes or no" ? 0 : 1);
  }
}

TEST_F(Judging, TheNearestExampleIsShortAndSharesRareWords) {
  const Task training = echo_task({"my bill", "my card", "my key", "parcel lost again last week", "parcel late"});
  EXPECT_EQ(copy_nearest_examples(training, echo_task({"my parcel"})).outcomes.at(0).text, "parcel late");
}

TEST_F(Judging, RollingWindowsScoreEachTokenOnceWithTheLongestContext) {
  std::string windows;
  for (const Continuation& window : framed_text_example("", {0, 1, 2, 3, 4, 5, 6, 7}, /*context=*/3).scored) {
    for (std::int64_t i = 0; i < std::ssize(window.tokens); ++i) {
      windows += i == window.score_from ? ">" : "";
      windows += std::to_string(window.tokens[i]);
    }
    windows += ' ';
  }
  EXPECT_EQ(windows, "0>123 3>456 456>7 ");
}

}  // namespace
}  // namespace rhea::test
