#include "rhea/finetune/selection/length_search.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

// A tenth of 100 steps of data is held out.
const LengthSearch kSearch{.epoch_steps = 90, .check_tokens = 10240, .step_tokens = 1024, .warmup_steps = 5, .decay_ratio = 0.5};

EvalEntry check_entry(std::int64_t step, double loss, double probability) {
  return {.line = "", .step = step, .values = {{"loss", loss}, {kReferenceProbability, probability}}};
}

// Returns the number of the first check that is a plateau, from 1; 0: none is.
std::size_t first_plateau(const std::vector<std::pair<double, double>>& scores) {
  std::vector<EvalEntry> history;
  std::int64_t step = 0;
  for (const auto& [loss, probability] : scores) {
    history.push_back(check_entry(step + 1, 0, 1));  // of eval.freq, which has no say
    step = kSearch.next_check(step);
    history.push_back(check_entry(step, loss, probability));
    if (kSearch.is_plateau(history, step)) {
      return history.size() / 2;
    }
  }
  return 0;
}

TEST(LengthSearch, ChecksTakeLessThanATenthOfTheWork) {
  for (const std::int64_t check_tokens : {300, 10'000, 200'000}) {
    LengthSearch search = kSearch;
    search.check_tokens = check_tokens;
    std::int64_t checks = 0;
    for (std::int64_t step = 1; step <= 20'000; ++step) {
      checks += search.is_check(step) ? 1 : 0;
      // A forward pass is half of a LoRA step.
      ASSERT_LE(10 * checks * check_tokens / 2, search.last_step(step) * search.step_tokens);
    }
    EXPECT_GE(checks, 10);
  }
}

// The checks come after 1, 2, 3 and 4 intervals. The second and third are compared with the first, and the fourth with the
// second.
TEST(LengthSearch, FreeTextStopsWhenDoublingTheStepsGainsLessThanAFifth) {
  EXPECT_EQ(first_plateau({{1.0, 0}, {0.79, 0.05}, {0.70, 0.1}, {0.63, 0.2}}), 0);
  EXPECT_EQ(first_plateau({{1.0, 0}, {0.81, 0.05}}), 2);
  EXPECT_EQ(first_plateau({{1.0, 0}, {0.79, 0.05}, {0.71, 0.15}}), 3);
}

TEST(LengthSearch, OneNoisyCheckDoesNotEndAFallingLoss) {
  EXPECT_EQ(first_plateau({{1.0, 0}, {0.6, 0}, {0.9, 0}, {0.45, 0}}), 0);
  EXPECT_EQ(first_plateau({{1.0, 0}, {0.6, 0}, {0.9, 0}, {0.9, 0}}), 4);
}

TEST(LengthSearch, ASpikeAtTheSecondCheckDoesNotEndALowLoss) {
  EXPECT_EQ(first_plateau({{0.30, 0}, {0.33, 0}, {0.18, 0}}), 0);
  EXPECT_EQ(first_plateau({{0.30, 0}, {0.33, 0}, {0.29, 0}}), 3);
}

TEST(LengthSearch, BetterAnswersOutweighARisingLossAndOneBadCheck) {
  EXPECT_EQ(first_plateau({{0.5, 0.2}, {0.3, 0.4}, {0.35, 0.38}, {0.4, 0.5}, {0.45, 0.6}}), 0);
  EXPECT_EQ(first_plateau({{0.5, 0.2}, {0.3, 0.4}, {0.35, 0.38}, {0.4, 0.41}, {0.4, 0.41}}), 5);
}

TEST(LengthSearch, TheRunSeesEveryExample) {
  EXPECT_EQ(kSearch.last_step(141), 282);
  EXPECT_EQ(kSearch.last_step(20), 90);
}

TEST(LengthSearch, RanksByLossUntilAnswersAreOftenRight) {
  const SelectionRule rule = length_search_rule();
  EXPECT_TRUE(is_better(check_entry(1, 0.8, 0.05), check_entry(2, 0.9, 0.1), rule));
  EXPECT_TRUE(is_better(check_entry(2, 0.9, 0.6), check_entry(1, 0.8, 0.5), rule));
  EXPECT_FALSE(is_better(check_entry(1, 0.8, 0.2), check_entry(2, 0.9, 0.3), rule));
}

}  // namespace
}  // namespace rhea
