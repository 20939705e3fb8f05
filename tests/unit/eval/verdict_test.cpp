// The rules by which findings fold into a standing.
#include "rhea/core/printable.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/run_task.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/verdict/summary.h"
#include "tests/unit/core/messages.h"

#include <algorithm>

namespace rhea::test {
namespace {

// The base gets none of 30 answers right, and the fine-tune the first 20.
class Standings : public ::testing::Test {
 protected:
  static constexpr int kExamples = 30;

  [[nodiscard]] std::vector<Outcome> answers(int right, const char* pattern = R"({"k": #})") const {
    std::vector<Outcome> outcomes;
    for (int i = 0; i < kExamples; ++i) {
      outcomes.push_back(
          {.reference = numbered(R"({"k": #})", 1, i), .text = numbered(pattern, 1, i < right ? i : 99), .generated = {1}});
      Judge(task_).judge_text(outcomes.back());
    }
    add_structured_scores(task_, outcomes);
    return outcomes;
  }

  [[nodiscard]] Results results() const {
    Results all;
    all.add("base", task_, base_);
    all.add("tuned", task_, tuned_);
    all.set_details(details_);
    return all;
  }

  [[nodiscard]] std::string_view standing() const { return name_of(verdict_of(results().scoreboard()).standing); }

  void add_score(const std::string& name, double of_base, double of_tuned) {
    task_.own_scores[name] = true;
    for (int i = 0; i < kExamples; ++i) {
      base_[i].scores[name] = of_base;
      tuned_[i].scores[name] = of_tuned;
    }
  }

  Task task_{.kind = TaskKind::kGeneration, .has_literal_references = true};
  std::vector<Outcome> base_ = answers(0);
  std::vector<Outcome> tuned_ = answers(20);
  ResultDetails details_{.compares_with_base = true};
};

TEST_F(Standings, FollowTheWorstFinding) {
  details_.findings.push_back({.level = FindingLevel::kNote, .text = "A note"});
  EXPECT_EQ(standing(), "better");
  details_.findings.push_back({.text = "A doubt"});
  EXPECT_EQ(standing(), "unproven");
  details_.findings.push_back({.level = FindingLevel::kHarm, .text = "Harm"});
  EXPECT_EQ(standing(), "mixed");
  expect_has(results().verdict(), "but worse in another*Harm. A doubt. A note");
  tuned_ = base_;
  EXPECT_EQ(standing(), "worse");
}

TEST_F(Standings, WeighAMetricOfAnyName) {
  add_score("zeal", 0, 1);
  EXPECT_EQ(standing(), "better");
  add_score("tact", 1, 0);
  EXPECT_EQ(standing(), "mixed");
}

TEST_F(Standings, IgnoreTheLossOfAModelThatIsRightInOtherWords) {
  tuned_ = answers(30, R"({"k":#})");
  for (int i = 0; i < kExamples; ++i) {
    base_[i].tokens = tuned_[i].tokens = 4;
    base_[i].logprob = -1;
    tuned_[i].logprob = -9;
  }
  EXPECT_EQ(standing(), "better");
}

TEST_F(Standings, IgnoreTheSpellingOfEqualValues) {
  base_ = answers(10);
  tuned_ = answers(30, R"({"k":#})");
  EXPECT_EQ(standing(), "better");
}

TEST_F(Standings, DrawNoGainFromFailedRequests) {
  for (int i = 1; i < 15; ++i) {
    base_[i].scores[kUnscored] = 1;
  }
  tuned_ = answers(24);
  EXPECT_EQ(standing(), "better");  // ten wins are left
  for (int i = 15; i < 20; ++i) {
    base_[i].scores[kUnscored] = 1;
  }
  EXPECT_EQ(standing(), "unproven");
}

TEST_F(Standings, DrawNoGainFromPredictedReferences) {
  details_.predicted.assign(7, true);
  details_.predicted.resize(kExamples);
  expect_has(results().verdict(), "does not prove*7 of the 30 examples have a predicted_NAME");
}

TEST_F(Standings, DrawNoGainFromCutOffReasoning) {
  for (Outcome& outcome : base_) {
    outcome.is_cut_off = true;
    outcome.text = "<think>So";
  }
  EXPECT_EQ(standing(), "unproven");
}

TEST_F(Standings, TolerateOnlyAFewTrainedExamples) {
  details_.overlap.assign(6, true);
  details_.overlap.resize(kExamples);
  EXPECT_EQ(standing(), "better");
  details_.overlap[6] = true;
  EXPECT_EQ(standing(), "unproven");
}

TEST_F(Standings, NeedNotBeatTheNearestExample) {
  details_.nearest.outcomes = answers(25);
  EXPECT_EQ(standing(), "better");
  details_.nearest.outcomes = answers(26);
  expect_has(results().verdict(), "beat a baseline: copying the nearest example (86.7 %)");
}

TEST_F(Standings, NeedARewardToBeatItsControl) {
  add_score("reward", 0, 1);
  details_.borrowed = base_;
  EXPECT_EQ(standing(), "better");
  details_.borrowed = tuned_;
  EXPECT_EQ(standing(), "better");  // it pays for the form, and the references show that the responses are not blind
  tuned_ = answers(0);
  add_score("reward", 0, 1);
  EXPECT_EQ(standing(), "unproven");
}

TEST_F(Standings, NeedARewardToBeatTheCommonestReference) {
  add_score("reward", 0, 1);
  details_.borrowed = base_;
  for (int i = 0; i < 27; ++i) {
    tuned_[i].reference = "a";
  }
  EXPECT_EQ(standing(), "unproven");
}

TEST_F(Standings, NeedMoreThanAnEcho) {
  for (int i = 0; i < kExamples; ++i) {
    const std::string prompt = numbered("w# x#", 1, i);
    base_[i] = {.question = numbered("id: #\nFix this: ", 1, i) + prompt + " please",
                .reference = i % 2 == 0 ? prompt : prompt + "s",
                .generated = {1}};
    tuned_[i] = base_[i];
    tuned_[i].text = prompt;
    Judge(task_).judge_text(base_[i]);
    Judge(task_).judge_text(tuned_[i]);
  }
  expect_has(results().verdict(), "beat a baseline: repeating the prompt");
}

TEST_F(Standings, FitOneScreenWithTheWorstFirst) {
  details_.findings.assign(20, {.text = numbered("doubt # ", 30, 0)});
  details_.findings.push_back({.level = FindingLevel::kHarm, .text = "Harm"});
  const std::string screen = verdict_screen(results().scoreboard(), {}, "rhea report run\n");
  expect_has(screen, "! Harm*? doubt*The report has*66.7 %*48.8 to 80.8*A mistake*k: 20*k: 99*rhea report run");
  EXPECT_LE(std::ranges::count(screen, '\n'), 23);
  EXPECT_LE(widest_line(screen), 80);
}

}  // namespace
}  // namespace rhea::test
