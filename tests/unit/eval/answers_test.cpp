#include "rhea/eval/tasks/answers.h"

#include "rhea/eval/scores/statistics.h"

#include <gtest/gtest.h>

#include <cmath>

namespace rhea {
namespace {

TEST(TokenF1, CountsWordsAsSquadDoes) {
  EXPECT_DOUBLE_EQ(token_f1("The cat, the CAT sat.", "a cat sat down"), 2.0 / 3);  // precision 2/3, recall 2/3
  EXPECT_DOUBLE_EQ(token_f1("狐狸跑", "狐狸"), 0.8);
  EXPECT_DOUBLE_EQ(token_f1("", "cat"), 0);
  EXPECT_DOUBLE_EQ(token_f1("?", "A"), 0);
}

TEST(AnswerMatcher, ExtractsTheFirstAndTheLastMatch) {
  TaskConfig config;
  config.extract = "#### (-?[0-9.,]+)";
  config.extract_last = "(-?[$0-9.,]{2,})|(-?[0-9]+)";
  config.ignore = {",", R"(\.$)"};
  config.ignore_case = true;
  config.stop = {"Q:", "\n\n"};
  const AnswerMatcher matcher(config);
  using Answers = std::vector<std::optional<std::string>>;
  EXPECT_EQ(matcher.extract("#### 1,200. #### 3 or 4"), (Answers{"1,200.", "4"}));
  EXPECT_EQ(matcher.extract("none"), (Answers{std::nullopt, std::nullopt}));
  EXPECT_EQ(matcher.normalized("É 1,200."), "é 1200");
  EXPECT_EQ(matcher.find_stop("a\n\nQ:"), 1);
}

// The oracle is the jackknife, which agrees with the delta method to first order.
TEST(Statistics, PerplexityHasTheJackknifesStandardError) {
  std::vector<Outcome> outcomes(200);
  for (std::int64_t i = 0; i < 200; ++i) {
    outcomes[i] = {.bytes = 1, .words = 1, .logprob = -static_cast<double>((10 + i % 17) * 2 + i % 13), .tokens = 10 + i % 17};
  }
  const Metric perplexity = compute_metrics(TaskKind::kText, outcomes).at(1);
  double squares = 0;
  for (std::int64_t i = 0; i < 200; ++i) {
    std::vector<Outcome> others = outcomes;
    others.erase(others.begin() + i);
    squares += std::pow(compute_metrics(TaskKind::kText, others).at(1).value - perplexity.value, 2);
  }
  EXPECT_NEAR(perplexity.standard_error() / std::sqrt(squares * 199 / 200), 1, 0.01);
}

}  // namespace
}  // namespace rhea
