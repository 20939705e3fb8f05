#include "rhea/eval/confidence/calibration.h"
#include "rhea/eval/confidence/coverage.h"
#include "rhea/eval/row_decoder.h"
#include "rhea/eval/scores/judge.h"
#include "rhea/eval/tasks/answers.h"
#include "rhea/inference/engine.h"
#include "rhea/tokenizers/text/pattern.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <cmath>

namespace rhea {
namespace {

using DecodingStep = std::vector<std::pair<std::string, double>>;  // the chosen token, then its alternatives

Confidence confidence_of_steps(const std::vector<DecodingStep>& steps, const std::vector<std::string>& fields,
                               const GreedyRow& row, FinishReason reason = FinishReason::kEndToken,
                               const std::vector<std::string>& ignored = {}, ResponseForm form = ResponseForm::kJson) {
  std::map<std::string, std::int32_t> vocab;
  Completion completion;
  completion.reason = reason;
  for (const DecodingStep& step : steps) {
    ScoredToken& token = completion.tokens.emplace_back();
    for (const auto& [text, probability] : step) {
      token.top.emplace_back(vocab.emplace(text, vocab.size()).first->second, std::log(probability));
    }
    std::tie(token.id, token.logprob) = token.top.front();
    token.is_greedy = step.size() == 1 || step[0].second > step[1].second;
  }
  const auto tokenizer = test::Folder().load(fmt::format(
      R"({{"model": {{"type": "BPE", "vocab": {}, "merges": []}}, "decoder": {{"type": "Fuse"}}}})", test::Json(vocab).dump()));
  return raw_confidence(*tokenizer, completion, fields, ignored, row, form);
}

// Returns the confidence of the response, and then those of the fields.
std::vector<double> confidences_of(const std::vector<DecodingStep>& steps, const std::vector<std::string>& fields,
                                   FinishReason reason = FinishReason::kEndToken, const std::vector<std::string>& ignored = {}) {
  const Confidence confidence = confidence_of_steps(steps, fields, {}, reason, ignored);
  std::vector<double> values = {confidence.response};
  for (const FieldConfidence& field : confidence.fields) {
    values.push_back(field.value);
  }
  return values;
}

void expect_confidences(const std::vector<double>& found, const std::vector<double>& expected) {
  ASSERT_EQ(found.size(), expected.size());
  for (std::size_t i = 0; i < found.size(); ++i) {
    EXPECT_NEAR(found[i], expected[i], 1e-6) << i;  // log-probabilities are fp32
  }
}

TEST(RawConfidence, ChargesEachDoubtToItsField) {
  const std::vector<DecodingStep> steps = {
      {{"{\"", 1}}, {{"city", 0.7}, {"coun", 0.3}}, {{"\":\"", 1}}, {{"Oslo", 0.9}, {"Rome", 0.1}}, {{"\"}", 0.8}, {"\",", 0.2}}};
  expect_confidences(confidences_of(steps, {"city", "country", "day"}), {0.7 * 0.9 * 0.8, 0.7 * 0.9, 0.7 * 0.9, 0.9});
}

TEST(RawConfidence, FindsTheEndOfAValue) {
  const std::vector<DecodingStep> steps = {
      {{R"({"a":[{"b":"\",}"}])", 0.5}}, {{R"(,"b":12)", 1}}, {{"}", 0.6}, {"0", 0.3}, {",", 0.1}}};
  expect_confidences(confidences_of(steps, {"a", "b"}), {0.3, 0.5, 0.7});
}

TEST(RawConfidence, LeavesOutTheValueOfAnIgnoredField) {
  const std::vector<DecodingStep> steps = {{{R"({"a":1,)", 0.9}}, {{R"("say")", 0.8}}, {{R"(:"Hi")", 0.1}}, {{"}", 0.5}}};
  expect_confidences(confidences_of(steps, {"a"}, FinishReason::kEndToken, {"say"}), {0.9 * 0.8 * 0.5, 0.9});
}

TEST(RawConfidence, KeepsTheProbabilityOfAForcedToken) {
  expect_confidences(confidences_of({{{"{\"a\":", 1}}, {{"1", 0.01}, {"null", 0.99}}, {{"}", 1}}}, {"a"}), {0.01, 0.01});
}

TEST(RawConfidence, IgnoresWhatFollowsTheLastPossibleLine) {
  const std::vector<DecodingStep> steps = {{{"a: 1\nb: 2", 0.8}}, {{"\n", 0.5}}, {{"\n", 0.01}, {"c", 0.9}}};
  const auto of_row = [&steps](const std::vector<std::string>& fields) {
    return confidence_of_steps(steps, fields, {}, FinishReason::kEndToken, {}, ResponseForm::kLines).response;
  };
  expect_confidences({of_row({"a", "b"}), of_row({"a", "b", "c"})}, {0.4, 0.004});
}

TEST(RawConfidence, NamesOnlyTheValuesThatWereForced) {
  const std::vector<std::string> columns = {"a", "b", "c"};
  const std::vector<DecodingStep> steps = {
      {{R"({"a":1)", 1}}, {{",", 0.1}, {"}", 0.9}},    {{R"("b":2)", 1}}, {{",", 0.1}, {"0", 0.9}},
      {{R"("c":)", 1}},   {{"3", 0.1}, {"null", 0.9}}, {{"}", 1}}};
  EXPECT_EQ(confidence_of_steps(steps, columns, {.columns = columns}).forced, (std::vector<std::string>{"b", "c"}));
  EXPECT_TRUE(confidence_of_steps(steps, columns, {}).forced.empty());  // it may have been sampled
}

TEST(RawConfidence, ForgivesARepairedSpellingButNotAnotherValue) {
  const std::vector<std::pair<std::vector<DecodingStep>, double>> values = {{{{{"Jacob", 1}}, {{"s", 1e-4}, {"oby", 0.8}}}, 0.4},
                                                                            {{{{"Oh", 1e-4}, {" Ohio", 0.8}}, {{"io", 1}}}, 0.4},
                                                                            {{{{"thanks", 1e-4}, {"none", 0.8}}}, 1e-4}};
  for (auto [steps, expected] : values) {
    const Confidence alone = confidence_of_steps(steps, {}, {.columns = {"a"}});
    EXPECT_EQ(alone.forced, std::vector<std::string>{"a"});
    steps.insert(steps.begin(), DecodingStep{{R"({"a": ")", 1}});
    steps.push_back({{R"("})", 1}});
    const Confidence row = confidence_of_steps(steps, {"a"}, {.columns = {"a", "b"}});
    expect_confidences({alone.response, row.response, row.fields.at(0).value}, {expected, expected, expected});
  }
}

TEST(RawConfidence, LeavesOutGuessedProseOnlyIfItsCalibrationDid) {
  TableSpec table;
  table.outputs = {{.name = "guessed"}, {.name = "declared"}};
  table.rules = {{"guessed", {.kind = ColumnKind::kProse}}, {"declared", {.kind = ColumnKind::kProse, .is_declared = true}}};
  const RowDecoder decoder = RowDecoder::of_table(table, true, {});
  EXPECT_EQ(decoder.fields, std::vector<std::string>{"guessed"});
  EXPECT_EQ(decoder.prose, std::vector<std::string>{"declared"});
  EXPECT_EQ(RowDecoder::of_table(table, true, {.rates_guessed_kinds = true}).prose, table.output_names());
}

TEST(RawConfidence, SkipsReasoningAndDistrustsBrokenResponses) {
  expect_confidences(confidences_of({{{"{hm", 0.1}}, {{"</think>", 0.5}}, {{"{}", 0.8}}}, {"a"}), {0.8, 0.8});
  expect_confidences(confidences_of({{{"{\"a\":}", 0.8}}}, {"a"}), {0.8, 0});
  expect_confidences(confidences_of({{{"{}", 0.8}}}, {"a"}, FinishReason::kLength), {0, 0});
}

TEST(RawConfidence, SkipsGemmasReasoningAsScoringDoes) {
  expect_confidences(confidences_of({{{"{hm", 0.1}}, {{"<channel|>", 0.5}}, {{"{}", 0.8}}}, {"a"}), {0.8, 0.8});
  const auto tokenizer = test::Folder().load(
      R"({"model": {"type": "BPE", "vocab": {"hm": 0, "<channel|>": 1, "yes": 2}, "merges": []}, "decoder": {"type": "Fuse"}})");
  EXPECT_EQ(response_text(*tokenizer, std::vector<std::int32_t>{0, 1, 2}, {}), "yes");

  Task task;
  task.kind = TaskKind::kGeneration;
  task.matching.stop = {"s"};
  ExampleResults results;
  results.response.emplace().tokens = {{.id = 0}, {.id = 1}, {.id = 2}};
  EXPECT_EQ(Judge(task, *tokenizer).outcome(Example(), results).text, "ye");
}

TEST(ConfidenceCalibration, PromisesNoCertaintyAndNeedsEnoughExamples) {
  std::vector<GradedConfidence> responses(kFewestCalibrationExamples, {.confidence = {.response = 1}, .is_right = true});
  const Calibration calibration = Calibration::from_json(Calibration::fit(responses).json(), "model");
  EXPECT_NEAR(calibration.apply({.response = 1}).response, 31.0 / 32, 0.01);  // Laplace's rule, but for the prior
  EXPECT_EQ(calibration.apply({.response = 0}).response, 0);
  responses.pop_back();
  EXPECT_TRUE(Calibration::fit(responses).is_raw());
  EXPECT_THROW(Calibration::from_json(R"({"examples": 40})", "model"), Error);
}

TEST(ConfidenceCalibration, SkipsCutOffResponsesAndKeepsFieldsAsSureAsTheirResponse) {
  Confidence raw{.response = 0.5, .fields = {{.name = "a", .is_present = true, .value = 0.5}, {.name = "b", .value = 0.5}}};
  std::vector<GradedConfidence> responses(50);
  for (int i = 0; i < 200; ++i) {
    responses.push_back({.confidence = raw, .is_right = i < 100, .is_field_right = {i < 120, i < 160}});
  }
  const Calibration calibration = Calibration::fit(responses);
  EXPECT_EQ(calibration.examples(), 200);
  raw.fields.push_back({.name = "c", .value = 0.001});
  const Confidence calibrated = calibration.apply(raw);
  constexpr double kPullOfPrior = 0.01;
  EXPECT_NEAR(calibrated.response, 0.5, kPullOfPrior);
  EXPECT_NEAR(calibrated.fields.at(0).value, 0.6, kPullOfPrior);
  EXPECT_NEAR(calibrated.fields.at(1).value, 0.8, kPullOfPrior);
  EXPECT_EQ(calibrated.fields.at(2).value, calibrated.response);
}

TEST(ConfidenceCalibration, ReachesTheAccuracyAndLeavesOutTheOwnFold) {
  std::vector<GradedConfidence> responses;
  for (std::uint64_t i = 0; i < 200; ++i) {
    responses.push_back({.confidence = {.response = 0.9}, .is_right = i % 5 < 2, .example = i});
  }
  const Calibration calibration = Calibration::from_json(Calibration::fit(responses).json(), "model");
  constexpr double kPullOfPrior = 0.01;
  EXPECT_NEAR(calibration.apply({.response = 0.9}).response, 2.0 / 5, kPullOfPrior);
  EXPECT_NEAR(calibration.apply_without(0, {.response = 0.9}).response, 1.0 / 4, kPullOfPrior);
  EXPECT_NEAR(calibration.apply_without(2, {.response = 0.9}).response, 2.0 / 4, kPullOfPrior);
}

// Returns 60 responses whose raw confidence is exactly their accuracy.
std::vector<GradedConfidence> honest_responses() {
  std::vector<GradedConfidence> responses;
  for (const int right : {10, 16, 19}) {
    for (int i = 0; i < 20; ++i) {
      responses.push_back({.confidence = {.response = right / 20.0}, .is_right = i < right});
    }
  }
  return responses;
}

TEST(ConfidenceCalibration, IsNotFlattenedByAFewOutliers) {
  for (const double outlier : {1e-10, 1.0}) {
    std::vector<GradedConfidence> responses = honest_responses();
    responses.insert(responses.end(), 3, {.confidence = {.response = outlier}, .is_right = outlier < 0.5});
    const Calibration calibration = Calibration::fit(responses);
    const double spread = calibration.apply({.response = 0.95}).response - calibration.apply({.response = 0.5}).response;
    EXPECT_GT(spread, 0.35);  // of the true 0.45
  }
}

TEST(ConfidenceCalibration, KeepsAVeryLowConfidenceLowUnlessItIsStoredWithoutACeiling) {
  std::vector<GradedConfidence> responses;
  for (int i = 0; i < 400; ++i) {
    responses.push_back({.confidence = {.response = i < 200 ? 0.5 : 0.99}, .is_right = i % 10 > 0});
  }
  std::string json = Calibration::fit(responses).json();
  EXPECT_LT(Calibration::from_json(json, "model").apply({.response = 0.002}).response, 0.05);
  replace_all(json, R"(,"robust":true)", "");
  EXPECT_GT(Calibration::from_json(json, "model").apply({.response = 0.002}).response, 0.1);
}

TEST(ConfidenceCalibration, AFieldThatIsNeverRightDoesNotLowerTheOthers) {
  std::vector<GradedConfidence> responses = honest_responses();
  for (GradedConfidence& graded : responses) {
    graded.confidence.fields = {{.name = "state", .is_present = true, .value = graded.confidence.response},
                                {.name = R"(full "address")", .is_present = true, .value = 0.99}};
    graded.is_field_right = {graded.is_right, false};
    graded.is_right = false;
  }
  const Confidence calibrated =
      Calibration::from_json(Calibration::fit(responses).json(), "model").apply(responses.back().confidence);
  EXPECT_NEAR(calibrated.fields.at(0).value, 0.95, 0.02);  // the targets are smoothed
  EXPECT_LT(calibrated.fields.at(1).value, 0.1);
}

// The confidences rise from 0.8005 in steps of 0.001. `marks` has a + for each right response.
std::pair<std::vector<Outcome>, std::vector<Confidence>> ranked_responses(std::string_view marks) {
  std::vector<Outcome> outcomes;
  std::vector<Confidence> confidences;
  for (const char mark : marks) {
    confidences.push_back({.response = 0.8005 + (0.001 * static_cast<double>(outcomes.size()))});
    outcomes.push_back({.correct = mark == '+'});
  }
  return {outcomes, confidences};
}

TEST(ConfidenceCoverage, TakesItsThresholdsFromTheRanks) {
  const auto [outcomes, confidences] = ranked_responses("--+-+++-++++-+++++++");
  const std::vector<Coverage> rows = accuracy_by_coverage(outcomes, confidences);
  ASSERT_EQ(rows.size(), 10U);
  EXPECT_EQ(std::tuple(rows[1].threshold, rows[1].count, rows[1].correct), std::tuple(0.802, 18, 15));
  EXPECT_EQ(std::tuple(rows[5].threshold, rows[5].count, rows[5].correct), std::tuple(0.81, 10, 9));
  EXPECT_EQ(accuracy_by_coverage(outcomes, std::vector<Confidence>(20, {.response = 0.7})).size(), 1U);
}

TEST(ConfidenceCoverage, WarnsUnlessTheRanksBeatChance) {
  const auto warning = [](std::string_view marks, const std::vector<std::int64_t>& inputs = {}) {
    const auto [outcomes, confidences] = ranked_responses(marks);
    return separation_warning(outcomes, confidences, inputs);
  };
  EXPECT_EQ(warning("----++++"), "");
  EXPECT_EQ(warning("++++"), "");
  EXPECT_TRUE(warning("----++++", {0, 0, 0, 0, 1, 1, 1, 1}).ends_with("(AUROC 1.00)."));
  EXPECT_TRUE(warning("-+-+-+-+-+").ends_with("(AUROC 0.60)."));
  EXPECT_TRUE(warning("++++----").ends_with("(AUROC 0.00)."));
  EXPECT_TRUE(warning("----").starts_with("No row is right"));
  EXPECT_EQ(separation_of(ranked_responses("--+").first, std::vector<Confidence>(3)).value().auroc, 0.5);
}

}  // namespace
}  // namespace rhea
