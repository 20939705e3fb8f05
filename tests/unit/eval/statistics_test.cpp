// Metrics, intervals, tests and verdicts, against published values and sums that can be checked by hand.
#include "rhea/eval/scores/statistics.h"

#include "rhea/eval/scores/column_scores.h"
#include "rhea/eval/scores/label_metrics.h"
#include "rhea/eval/scores/result_details.h"
#include "rhea/eval/scores/results.h"
#include "rhea/eval/scores/structured_scores.h"
#include "rhea/eval/table_decoding.h"
#include "rhea/eval/verdict/metric_change.h"
#include "rhea/eval/verdict/verdict.h"
#include "rhea/metrics/significance.h"
#include "tests/unit/core/messages.h"

#include <cmath>
#include <numbers>
#include <numeric>
#include <random>

namespace rhea::test {
namespace {

// Each letter is a label, and "?" a response that is none.
std::vector<Outcome> label_outcomes(std::string_view expected, std::string_view predicted, double loss = 1) {
  std::vector<Outcome> outcomes(expected.size());
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    Outcome& outcome = outcomes[i];
    outcome = {.reference = {expected[i]},
               .text = {predicted[i]},
               .answer = {predicted[i]},
               .correct = expected[i] == predicted[i],
               .logprob = -loss,
               .tokens = 1,
               .generated = {1}};
    outcome.scores = {{"accuracy", outcome.correct ? 1 : 0}, {"valid_label", predicted[i] == '?' ? 0 : 1}};
  }
  return outcomes;
}

ModelResults scored_model(const std::string& name, std::initializer_list<double> scores) {
  std::vector<Outcome> outcomes;
  for (const double score : scores) {
    outcomes.push_back({.scores = {{name, score}}});
  }
  return {.name = "model", .outcomes = outcomes, .metrics = compute_metrics(TaskKind::kGeneration, outcomes)};
}

Metric mean_score(const std::string& name, std::initializer_list<double> scores) {
  return scored_model(name, scores).metrics.at(0);
}

void expect_metrics(const std::vector<Metric>& metrics, std::initializer_list<std::pair<const char*, double>> expected) {
  ASSERT_EQ(metrics.size(), expected.size());
  auto metric = metrics.begin();
  for (const auto& [name, value] : expected) {
    EXPECT_EQ(metric->name, name);
    EXPECT_NEAR(metric->value, value, 1e-12) << name;
    ++metric;
  }
}

// The bounds are given to four decimals.
void expect_interval(const Interval& interval, double low, double high) {
  EXPECT_NEAR(interval.low, low, 1e-4);
  EXPECT_NEAR(interval.high, high, 1e-4);
}

// These are the roots p of n (k / n - p)^2 = 1.96^2 p (1 - p).
TEST(Intervals, OfACountAreWilsons) {
  expect_interval(wilson_interval(81, 263), 0.2553, 0.3662);
  expect_interval(wilson_interval(0, 20), 0, 0.1611);
  expect_interval(wilson_interval(20, 20), 0.8389, 1);
  EXPECT_EQ(metric_text(mean_score("accuracy", {1, 1, 0, 1})), "75.0 % (3/4) [30.1, 95.4]");
}

TEST(Intervals, OfEqualPartialScoresHaveAWidth) {
  const Metric halves = mean_score("token_f1", {0.5, 0.5, 0.5, 0.5});
  const double half = 0.5 * 3.84146 / (4 + 3.84146);  // after adding 1.96^2 examples, half of them at each end
  expect_interval(halves.interval().value(), 0.5 - half, 0.5 + half);
  EXPECT_FALSE(halves.count().has_value());
}

// Tries all signs.
double exact_p_of_flips(const std::vector<double>& differences) {
  const double observed = std::abs(std::reduce(differences.begin(), differences.end()));
  int reached = 0;
  for (unsigned signs = 0; signs < 1U << differences.size(); ++signs) {
    double sum = 0;
    for (std::size_t i = 0; i < differences.size(); ++i) {
      sum += (signs >> i & 1U) != 0 ? differences[i] : -differences[i];
    }
    reached += std::abs(sum) >= observed - 1e-6 ? 1 : 0;
  }
  return reached / std::pow(2, differences.size());
}

TEST(Significance, AgreesWithTryingAllSigns) {
  std::mt19937 random(0);  // NOLINT(*-random-generator-seed): reproducible
  int significant = 0;
  for (int trial = 0; trial < 200; ++trial) {
    std::vector<double> differences(4 + (trial % 9));
    std::ranges::generate(differences, [&] { return std::normal_distribution(0.8, 1.0)(random); });
    differences[0] *= trial % 3 == 0 ? 1e4 : 1;
    if (const double p = exact_p_of_flips(differences); std::abs(p - 0.05) > 0.01) {  // four standard errors of the draws
      EXPECT_EQ(is_within_noise(std::vector<double>(differences.size()), differences), p >= 0.05) << trial;
      significant += p < 0.05 ? 1 : 0;
    }
  }
  EXPECT_GT(significant, 30);
}

// The binomial tails are 0.0490 and 0.0525.
TEST(Significance, OfRightAndWrongAnswersIsExact) {
  const auto is_noise = [](int wins, int losses) {
    std::vector<double> after(wins, 1);
    after.insert(after.end(), losses, -1);
    return is_within_noise(std::vector<double>(after.size()), after);
  };
  EXPECT_FALSE(is_noise(13, 4));
  EXPECT_TRUE(is_noise(16, 6));
}

TEST(Significance, HasStudentsQuantiles) {
  for (const auto& [degrees, quantile] : {std::pair{1, 12.706}, {2, 4.303}, {4, 2.776}, {5, 2.571}, {10, 2.228}, {100, 1.984}}) {
    EXPECT_NEAR(t_quantile(degrees), quantile, 0.01);
  }
}

Difference tested_difference(const Metric& before, const Metric& after) {
  return MetricChange::between(before, after).difference;
}

TEST(PairedDifference, OfCountsNeedsSixWinsWithoutALoss) {
  const Metric base = mean_score("accuracy", {0, 0, 0, 0, 0, 0, 0, 1});
  const Difference five = tested_difference(base, mean_score("accuracy", {1, 1, 1, 1, 1, 0, 0, 1}));
  EXPECT_TRUE(five.is_within_noise);
  EXPECT_EQ(five.interval.value().low, 0);
  const Difference six = tested_difference(base, mean_score("accuracy", {1, 1, 1, 1, 1, 1, 0, 1}));
  EXPECT_FALSE(six.is_within_noise);
  EXPECT_EQ(six.value, 0.75);
  // Bonett and Price add a win and a loss, which gives the proportions 0.7 and 0.1.
  expect_interval(six.interval.value(), 0.6 - (1.96 * std::sqrt((0.8 - 0.36) / 10)), 1);
}

TEST(PairedDifference, OfOtherScoresHasStudentsInterval) {
  const Difference three = tested_difference(mean_score("token_f1", {0.1, 0.4, 0.2}), mean_score("token_f1", {0.25, 0.65, 0.55}));
  const double error = 0.1 / std::numbers::sqrt3;
  EXPECT_NEAR(three.standard_error, error, 1e-12);
  EXPECT_TRUE(three.is_within_noise);
  expect_interval(three.interval.value(), 0, 0.25 + (4.303 * error));
}

TEST(PairedDifference, WithoutASpreadNeedsSixExamples) {
  const Metric five = mean_score("token_f1", {0.2, 0.2, 0.2, 0.2, 0.2});
  EXPECT_TRUE(tested_difference(five, mean_score("token_f1", {0.3, 0.3, 0.3, 0.3, 0.3})).is_within_noise);
  const Metric six = mean_score("token_f1", {0.2, 0.2, 0.2, 0.2, 0.2, 0.2});
  EXPECT_FALSE(tested_difference(six, mean_score("token_f1", {0.3, 0.3, 0.3, 0.3, 0.3, 0.3})).is_within_noise);
}

TEST(PairedDifference, OfRewardsIsNotHiddenByOneWildValue) {
  const auto hides_gain = [](const std::string& name) {
    const ModelResults base = scored_model(name, {-1e6, 0.1, 0.2, 0.3, 0.1, 0.2, 0.3, 0.1, 0.2, 0.3});
    const ModelResults tuned = scored_model(name, {2.1, 2.4, 2.2, 2.7, 2.3, 2.1, 2.6, 2.2, 2.4, 2.3});
    return !MetricChange::between(base.metrics[0], tuned.metrics[0]).is_significant();
  };
  EXPECT_FALSE(hides_gain("reward"));
  EXPECT_FALSE(hides_gain("loss"));
}

// The other examples are short, so each has less than its share of the change.
TEST(PairedDifference, OfRatiosDoesNotRestOnOneLongExample) {
  const Outcome usual{.scores = {{"json_match", 1}}, .logprob = -1, .tokens = 3, .fields = {{"k", "1", "1"}}};
  std::vector<Outcome> before(40, usual);
  before[0].tokens = 90;
  std::vector<Outcome> after = before;
  after[0].logprob = -200;
  after[0].fields.resize(50, {"other", "", "2"});
  const std::vector<Metric> first = compute_metrics(TaskKind::kGeneration, before);
  const std::vector<Metric> second = compute_metrics(TaskKind::kGeneration, after);
  for (const char* name : {"loss", "field_precision"}) {
    const MetricChange change = MetricChange::between(*find_metric(first, name), *find_metric(second, name), {{}, before, after});
    EXPECT_GT(std::abs(change.difference.value), 0.5);
    EXPECT_EQ(change.trend, Trend::kWithinNoise) << name;
  }
}

TEST(Metrics, OfTextsAreRatiosOfSums) {
  const std::vector<Outcome> texts = {{.bytes = 10, .words = 1, .logprob = -2, .tokens = 2},
                                      {.bytes = 14, .words = 2, .logprob = -10, .tokens = 4}};
  expect_metrics(
      compute_metrics(TaskKind::kText, texts),
      {{"bits_per_byte", 0.5 / std::numbers::ln2}, {"perplexity", std::exp(2)}, {"word_perplexity", std::exp(4)}, {"loss", 2}});
  expect_metrics(compute_metrics(TaskKind::kCompletion, texts), {{"answer_perplexity", std::exp(6)}});
  EXPECT_NEAR(reference_probability(texts).value, (std::exp(-2) + std::exp(-10)) / 2, 1e-12);
}

TEST(Metrics, OfLabelsWeighEachLabelAlike) {
  const std::vector<Outcome> outcomes = label_outcomes("aaaaabbc", "aaabbb?a");
  const double f1_sum = (6.0 / 9) + (2.0 / 5);  // of a and b; that of c is 0
  expect_metrics(compute_metrics(TaskKind::kLabels, outcomes),
                 {{"accuracy", 0.5}, {"macro_f1", f1_sum / 3}, {"valid_label", 0.875}, {"loss", 1}});
  const MajorityBaseline majority = majority_baseline(outcomes);
  EXPECT_EQ(majority.accuracy, 0.625);
  EXPECT_NEAR(majority.macro_f1, 10.0 / 13 / 3, 1e-12);
  const Confusion commonest = commonest_confusions(outcomes, 1).back();
  EXPECT_EQ(commonest.expected + commonest.predicted + std::to_string(commonest.count), "ab2");
}

TEST(Metrics, MacroF1CountsUnexpectedLabelsAndDoubtsRareOnes) {
  const Metric metric = macro_f1(label_outcomes("aa", "ab"));
  EXPECT_NEAR(metric.value, 1.0 / 3, 1e-12);
  EXPECT_NEAR(metric.standard_error(), 0.5 / (1.5 * 1.5), 1e-12);  // it is p / (1 + p) for the accuracy p = 0.5 +- 0.5
  const double least_jaccard = 2 / (2 + 3.84146);
  const double least_f1 = 2 * least_jaccard / (1 + least_jaccard);
  expect_interval(macro_f1(label_outcomes("aabb", "aabb")).interval().value(), 1 - ((1 - least_f1) / std::numbers::sqrt2), 1);
}

TEST(Metrics, OfPairsCountTheGainOverTheReference) {
  std::vector<Outcome> pairs = {
      {.choice_logprobs = {-5, -4}}, {.choice_logprobs = {-1, -2}}, {.choice_logprobs = {-4, -1}}, {.choice_logprobs = {-6, -1}}};
  add_reward_accuracy(pairs, std::vector<Outcome>(4, {.choice_logprobs = {-5, -2}}));  // the gains are 2, 4, 0 and -2
  expect_metrics(compute_metrics(TaskKind::kPreference, pairs), {{"reward_accuracy", 0.625}, {"reward_margin", 1}});
}

TEST(Metrics, OfATeacherAreMeansOverTokens) {
  const std::vector<Outcome> outcomes = {{.scores = {{"kl", 1}, {"reverse_kl", 2}}, .tokens = 3},
                                         {.scores = {{"kl", 5}, {"reverse_kl", 6}}, .tokens = 1}};
  expect_metrics(compute_metrics(TaskKind::kGeneration, outcomes), {{"kl", 2}, {"reverse_kl", 3}, {"loss", 0}});
}

TableSpec scored_table() {
  TableSpec table{.outputs = {{.name = "sum"}, {.name = "tags"}, {.name = "say"}}};
  table.rules["sum"] = {.kind = ColumnKind::kAmount, .median = 5, .is_declared = true};
  table.rules["tags"] = {.kind = ColumnKind::kSet, .separator = ";", .is_declared = true};
  table.rules["say"] = {.kind = ColumnKind::kProse, .is_declared = true};
  return table;
}

TEST(ColumnScores, FollowTheKindOfTheColumn) {
  std::vector<Outcome> rows = {{.reference = R"({"sum": "10 kg", "tags": "x;y;z", "say": "we go up"})",
                                .text = R"({"sum": "7 kg", "tags": "y;x", "say": "we"})"},
                               {.reference = R"({"sum": "4 kg", "tags": "x"})", .text = R"({"sum": "4 lb", "tags": "z"})"},
                               {.reference = R"({"tags": "x"})", .text = "no JSON"}};
  for (Outcome& row : rows) {
    add_column_scores(scored_table(), row);
  }
  expect_metrics(column_metrics(rows), {{"sum.abs_error", 3.5},
                                        {"sum.constant_error", 3},
                                        {"tags.precision", 2.0 / 3},
                                        {"tags.recall", 0.4},
                                        {"say.token_f1", 0.5},
                                        {"say.exact_match", 1.0 / 3},
                                        {"sum.exact_match", 0},
                                        {"tags.exact_match", 0}});
}

TEST(ColumnScores, CountInventedAndMissingCells) {
  std::vector<Outcome> rows = {{.reference = R"({"sum": "-2", "say": "we"})", .text = R"({"sum": "1", "say": "we"})"},
                               {.reference = R"({"tags": "x"})", .text = R"({"sum": "9", "tags": "x;x", "say": "we"})"},
                               {.reference = R"({"sum": "6", "say": "we"})", .text = R"({"tags": "y"})"}};
  for (Outcome& row : rows) {
    add_column_scores(scored_table(), row);
  }
  expect_metrics(column_metrics(rows), {{"sum.abs_error", 4.5},
                                        {"sum.constant_error", 4},
                                        {"tags.precision", 0.5},
                                        {"tags.recall", 1},
                                        {"say.token_f1", 1.0 / 3},
                                        {"say.exact_match", 1.0 / 3},
                                        {"sum.exact_match", 0},
                                        {"tags.exact_match", 1.0 / 3}});
  EXPECT_FALSE(column_metrics(rows).front().higher_is_better());
}

TEST(ColumnScores, ReadDecimalCommasOnBothSides) {
  TableSpec table = scored_table();
  table.rules["sum"].has_decimal_comma = true;
  Outcome row{.reference = R"({"sum": "1,250"})", .text = R"({"sum": "1.000"})"};
  add_column_scores(table, row);
  EXPECT_EQ(row.scores.at("sum.abs_error"), 998.75);
  EXPECT_EQ(comparable_row(table, row.reference), comparable_row(table, R"({"sum": "1,25"})"));
}

TEST(ColumnScores, RowsMatchWhateverTheirSpellingAndProse) {
  const std::string row = comparable_row(scored_table(), R"({"sum": "$1,200.50", "tags": "x;y", "say": "Hi"})");
  EXPECT_EQ(comparable_row(scored_table(), R"({"tags": "y; x", "sum": "$1200.5"})"), row);
  EXPECT_NE(comparable_row(scored_table(), R"({"tags": "x;y", "sum": "€1200.5"})"), row);
  EXPECT_NE(comparable_row(scored_table(), R"({"tags": "x", "sum": "$1200.5"})"), row);
}

// Returns the leading metric of one row.
Metric row_headline(const TableSpec& table, const char* reference, const char* response) {
  Task task{.kind = TaskKind::kGeneration, .has_literal_references = true};
  task.table = std::make_shared<const TableTask>(TableTask{.table = table, .decoder = {}});
  std::vector<Outcome> rows = {{.reference = reference, .text = response}};
  add_structured_scores(task, rows);
  return compute_metrics(task, rows).at(0);
}

TEST(ColumnScores, LeadOnlyWhereNoCellCanBeExact) {
  TableSpec table = scored_table();
  expect_metrics({row_headline(table, R"({"tags": "x;y", "say": "we"})", R"({"tags": "y;x"})")}, {{"json_match", 1}});
  table.outputs = {{.name = "tags"}};
  expect_metrics({row_headline(table, "x;y", "y; x"), row_headline(table, "x;y", "x")}, {{"exact_match", 1}, {"exact_match", 0}});
  table.outputs = {{.name = "sum"}, {.name = "say"}};
  expect_metrics({row_headline(table, R"({"sum": "3"})", R"({"sum": "5"})")}, {{"sum.abs_error", 2}});
}

constexpr std::string_view kVerdictLabels = "aaaaabbbbb";

Results label_results(std::string_view base, std::string_view tuned, double tuned_loss = 1) {
  Task task{.kind = TaskKind::kLabels, .size = std::ssize(kVerdictLabels), .labels = {{"a", {}}, {"b", {}}}};
  task.example = [](std::int64_t i, std::int64_t /*context*/) {
    return Example{.index = i, .question = std::to_string(i), .prompt = {static_cast<std::int32_t>(i)}};
  };
  Results results;
  results.add("base", task, label_outcomes(kVerdictLabels, base));
  results.add("tuned", task, label_outcomes(kVerdictLabels, tuned, tuned_loss));
  return results;
}

TEST(Verdict, ComparesWithTheBaseAndTheMajority) {
  EXPECT_EQ(label_results("bbbbbaaaaa", "aaaaabaaaa").verdict(),
            "The score improved, but that does not prove a better model. Its accuracy is better: 60.0 % instead of 0.0 %. Its "
            "accuracy (60.0 %) does not clearly beat a baseline: always the commonest answer (50.0 %)");
  expect_has(label_results("aaaaabbbbb", "abbbbaaaaa").verdict(),
             "Worse than its base. Its accuracy is worse: 10.0 % instead of 100");
  expect_has(label_results("bbbbbaaaaa", "aaaaaaaaaa", 2).verdict(), "accuracy is within noise*loss is worse*commonest answer");
  expect_has(label_results("aaaaabbbba", "aaaaabbbbb", 0.5).verdict(),
             "Not clearly better*100.0 % instead of 90.0 %*loss is better");
}

TEST(Verdict, TakesALossWithinItsToleranceForNoHarm) {
  expect_has(label_results("aaaaabbbbb", "aaaaabbbbb", 1.019).verdict(), "Not clearly better");
  expect_has(label_results("aaaaabbbbb", "aaaaabbbbb", 1.019).table(), "loss*about the same");
  expect_has(label_results("aaaaabbbbb", "aaaaabbbbb", 1.021).verdict(), "Worse than its base");
}

TEST(Verdict, NamesTheStrongestBaselineAndTheBestModel) {
  Results results = label_results("bbbbbaaaaa", "aaaaabbaaa");
  results.set_details({.nearest = {.training_examples = 5, .outcomes = label_outcomes(kVerdictLabels, "aaaaabbbaa")}});
  EXPECT_EQ(verdict_of(results.scoreboard()).best_baseline()->metric.value, 0.8);
  results.set_details({.are_rivals = true});
  expect_has(results.verdict(), "tuned leads, but that does not prove it better than base. Its accuracy is better: 70.0 %");
}

}  // namespace
}  // namespace rhea::test
