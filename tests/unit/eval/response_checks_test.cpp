// Controls, style and the general questions, against sums that can be checked by hand.
#include "rhea/eval/scores/response_checks.h"

#include "rhea/eval/scores/echo.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "tests/unit/core/messages.h"

#include <algorithm>

namespace rhea::test {
namespace {

Outcome written(const std::string& question, const std::string& reference, const std::string& response) {
  Outcome outcome{.question = question, .reference = reference, .text = response, .generated = {1}};
  Judge(Task{.kind = TaskKind::kGeneration}).judge_text(outcome);
  return outcome;
}

// In a response, "#" stands for the number of the example.
Results results_of_responses(const std::string& base, const std::string& tuned, int examples = 12) {
  Results results;
  for (const auto& [name, response] : {std::pair("base", base), std::pair("tuned", tuned)}) {
    std::vector<Outcome> outcomes;
    for (int i = 0; i < examples; ++i) {
      outcomes.push_back(written(numbered("Define w#", 1, i), numbered("w# noun x# y#", 1, i), numbered(response, 1, i)));
    }
    results.add(name, {.kind = TaskKind::kGeneration}, outcomes);
  }
  return results;
}

TEST(Controls, AreTheMeanOverAllOtherExamples) {
  const std::vector<Outcome> outcomes = {written("p", "x y", "x y"), written("q", "x z", "x z"), written("r", "u r", "x y")};
  const ResponseChecks checks = check_responses({.kind = TaskKind::kGeneration}, outcomes, {}).value();
  const auto score = [&checks](BaselineKind kind, const char* name) {
    const Baseline& baseline = *std::ranges::find(checks.baselines, kind, &Baseline::kind);
    return find_metric(metrics_of(baseline, TaskKind::kGeneration, {}), name)->value;
  };
  EXPECT_DOUBLE_EQ(score(BaselineKind::kShuffled, "exact_match"), 1.0 / 6);
  EXPECT_DOUBLE_EQ(score(BaselineKind::kShuffled, "token_f1"), (0.5 + 1 + 0.5 + 0.5) / 6);
  EXPECT_DOUBLE_EQ(score(BaselineKind::kShuffledWithPrompt, "token_f1"), (0.8 + (5 * 0.4)) / 6);
}

TEST(Controls, ExposeAPatternAroundThePrompt) {
  expect_has(results_of_responses("no", "w# noun of it").verdict(),
             "does not clearly beat a baseline: its phrases plus the prompt (50.0 %)");
  EXPECT_EQ(results_of_responses("no", "w# noun x# it").verdict(),
            "Better than its base. Its word overlap is better: 75.0 % instead of 0.0 %. Word overlap does not check facts");
}

TEST(Controls, FindAnEchoBehindInstructionsThatVary) {
  const std::vector<Outcome> outcomes = {written("Fix it: a b c", "a b c", ""), written("Proofread this: d e f", "d e f", "")};
  EXPECT_EQ(echoed_inputs(outcomes), (std::vector<std::string>{"a b c", "d e f"}));
}

TEST(ResponseStyle, RepetitionContradictsABetterOverlap) {
  const Results results = results_of_responses("no", "x# y# x# y# x# y# x# y#");
  expect_has(results.verdict(), "but worse in another*overlap is better*repetition is worse: 60.0 % instead of 0.0 %");
  expect_has(results.table(), "tuned*8.0*60.0 %*0.0 %\n  the data*4.0");
}

TEST(Verdict, GoesByTheMainMetricOfTheRun) {
  Results results = results_of_responses("no", "w# noun x# it");
  results.set_details({.main_metric = "exact_match"});
  expect_has(results.verdict(), "Not clearly better than its base. Its share of exact matches");
  expect_lacks(results.verdict(), "does not check facts");
}

TEST(Verdict, NeverCallsAnUntestedDifferenceNoise) {
  Results results = results_of_responses("no", "w# noun", /*examples=*/1);
  results.set_details({.are_rivals = true});
  expect_has(results.verdict(), "tuned is not clearly better than base. Its word overlap is not tested");
  expect_lacks(results.table(), "within noise");
}

// Returns a model that knows the questions from `first` to before `end`, and needs this many tokens to get to an answer.
AskModel knowing(std::int64_t first, std::int64_t end, std::int64_t tokens = 1) {
  return [=](std::span<const AskedQuestion> questions) {
    std::vector<std::string> responses;
    for (const auto& [question, max_new_tokens] : questions) {
      const auto number =
          std::ranges::find(general_questions(), question.prompt, &GeneralQuestion::prompt) - general_questions().begin();
      responses.emplace_back(number >= first && number < end && tokens <= max_new_tokens ? question.answers : question.prompt);
    }
    return responses;
  };
}

TEST(GeneralQuestions, NeedTheWholeWordAndAreNotAnsweredByAnEcho) {
  EXPECT_TRUE(general_questions().front().is_answered_by("It is **PARIS**."));
  EXPECT_FALSE(general_questions().front().is_answered_by("A comparison."));
  for (const GeneralQuestion& question : general_questions()) {
    EXPECT_FALSE(question.is_answered_by(question.prompt)) << question.prompt;
  }
}

TEST(GeneralQuestions, WarnOnlyOfALossBeyondNoise) {
  GeneralAnswers forgetful = compare_general_answers(knowing(0, 20), knowing(6, 20));
  expect_has(forgetful.finding().text, "It forgot 6 of its base's 20 answers*France");
  Results results = results_of_responses("no", "w# noun x# it");
  results.set_details({.general = forgetful});
  expect_has(results.verdict(), "but worse in another*It forgot 6 of its base's 20");
  forgetful.is_chat_model = false;
  EXPECT_FALSE(forgetful.is_warning());
  EXPECT_FALSE(compare_general_answers(knowing(0, 20), knowing(5, 20)).is_warning());
  EXPECT_TRUE(compare_general_answers(knowing(0, 20), knowing(6, 30)).is_warning());
  expect_has(compare_general_answers(knowing(0, 20), knowing(0, 20, /*tokens=*/50)).finding().text, "kept 20 of");
}

TEST(GeneralQuestions, AreSkippedForABaseThatFailsThem) {
  EXPECT_FALSE(compare_general_answers(knowing(0, 5), knowing(0, 0)).were_asked());
  EXPECT_TRUE(compare_general_answers(knowing(0, 6), knowing(0, 0)).is_warning());
}

}  // namespace
}  // namespace rhea::test
