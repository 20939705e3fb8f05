#include "rhea/eval/scores/structured_scores.h"

#include "rhea/eval/scores/statistics.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace rhea {
namespace {

using ReferencesAndResponses = std::vector<std::pair<std::string, std::string>>;

std::vector<Outcome> structured_outcomes(const ReferencesAndResponses& pairs, bool is_literal = true) {
  std::vector<Outcome> outcomes;
  for (const auto& [reference, response] : pairs) {
    outcomes.push_back({.reference = reference, .text = response, .correct = reference == response});
  }
  add_structured_scores({.kind = TaskKind::kGeneration, .has_literal_references = is_literal}, outcomes);
  return outcomes;
}

double score_of_pair(const std::string& name, const std::string& reference, const std::string& response) {
  return structured_outcomes({{reference, response}}).front().scores.at(name);
}

double structured_metric(const std::vector<Outcome>& outcomes, const std::string& name) {
  const std::vector<Metric> metrics = compute_metrics(TaskKind::kGeneration, outcomes);
  return std::ranges::find(metrics, name, &Metric::name)->value;
}

TEST(StructuredScores, JsonIsComparedAsValues) {
  const std::string reference = R"({"a": 1, "b": ["x", "é"], "c": {"d": null}})";
  EXPECT_EQ(score_of_pair("json_match", reference, R"({"c":{"d":null},"b":["x","e\u0301"],"a":1.0})"), 1);
  for (const char* wrong :
       {R"({"a": "1", "b": ["x", "é"], "c": {"d": null}})", R"({"a": true, "b": ["x", "é"], "c": {"d": null}})",
        R"({"a": 1, "b": ["é", "x"], "c": {"d": null}})", R"({"a": 1, "b": ["x", "é"], "c": {}})"}) {
    EXPECT_EQ(score_of_pair("json_match", reference, wrong), 0) << wrong;
    EXPECT_EQ(score_of_pair("valid_json", reference, wrong), 1) << wrong;
  }
  EXPECT_EQ(score_of_pair("json_match", R"({"id": 9007199254740993})", R"({"id": 9007199254740992})"), 0);
}

TEST(StructuredScores, OnlyTheWholeResponseCountsAsJson) {
  const std::string reference = R"({"a": 1})";
  const std::string fenced = "```json\n" + reference + "\n```";
  const std::string deep = std::string(100000, '[') + std::string(100000, ']');
  for (const std::string& invalid : {fenced, "Sure: " + reference, reference + "}", deep, std::string(R"({"a": 2, "a": 1})")}) {
    EXPECT_EQ(score_of_pair("valid_json", reference, invalid), 0) << invalid.substr(0, 40);
  }
  EXPECT_EQ(score_of_pair("json_match", fenced, "```\n{\"a\":1}\n```"), 1);
}

TEST(StructuredScores, PrecisionAndRecallCountFields) {
  const auto outcomes =
      structured_outcomes({{R"({"city": "Rome", "items": [{"n": 1}, {"n": 2}]})", R"({"city": "Oslo", "items": [{"n": 2}]})"},
                           {R"({"city": "Lima"})", R"({"city": "Lima", "day": 3})"},
                           {R"({"city": "Bern"})", "Bern"}});
  EXPECT_EQ(compute_metrics(TaskKind::kGeneration, outcomes).front().name, "json_match");
  EXPECT_DOUBLE_EQ(structured_metric(outcomes, "field_precision"), 2.0 / 4);
  EXPECT_DOUBLE_EQ(structured_metric(outcomes, "field_recall"), 2.0 / 5);
  const FieldCounts worst = counts_by_field(outcomes).front();
  EXPECT_EQ(std::tie(worst.name, worst.expected, worst.predicted, worst.correct), std::make_tuple("city", 3, 2, 1));
  EXPECT_EQ(structured_metric(structured_outcomes({{R"({"a": 1})", "no"}}), "field_precision"), 0);
}

TEST(StructuredScores, AWrongLabelMayHaveItsKeysInAnyOrder) {
  const std::string label = R"({"a": 1, "b": 2})";
  Task task{.kind = TaskKind::kLabels, .has_literal_references = true};
  task.labels.try_emplace(label);
  std::vector<Outcome> outcomes = {{.reference = R"({"a": 3, "b": 4})", .text = R"({"b": 2, "a": 1})"}};
  add_structured_scores(task, outcomes);
  EXPECT_EQ(outcomes[0].answer, label);
  EXPECT_EQ(outcomes[0].scores["valid_label"], 1);
}

TEST(StructuredScores, OtherAnswersHaveNoStructure) {
  EXPECT_TRUE(structured_outcomes({{"42", "42"}, {"yes", "no"}, {R"({"a": 1})", ""}}).back().scores.empty());
  EXPECT_TRUE(structured_outcomes({{R"(["Rome", "Roma"])", "Rome"}}, /*is_literal=*/false).front().scores.empty());
  EXPECT_EQ(score_of_pair("json_match", R"({"name": "Ada"})", R"({"name": "Ada"})"), 1);  // no tool call
}

TEST(StructuredScores, AFewCallsEarnASilentModelNoHeadline) {
  const std::string call = R"({"name": "f", "parameters": {"x": 1}})";
  const auto chats = structured_outcomes({{"Hello.", "x"}, {"Bye.", "x"}, {"<tool_call>" + call, "x"}});
  EXPECT_FALSE(chats.front().scores.contains("tool_call_match") || chats.front().correct);
  EXPECT_EQ(structured_metric(chats, "argument_recall"), 0);
  EXPECT_EQ(structured_metric(structured_outcomes({{R"({"a": 1})", "x"}, {R"({"a": 2})", "x"}, {call, "x"}}), "json_match"), 0);
}

TEST(StructuredScores, ToolCallsAreComparedByToolAndArguments) {
  const auto call = [](const std::string& name, const std::string& arguments) {
    return "<tool_call>\n{\"name\": \"" + name + "\", \"arguments\": " + arguments + "}\n</tool_call>";
  };
  const std::string weather = call("weather", R"({"city": "Rome", "days": 2})");
  const std::string clock = call("clock", "{}");
  const auto outcomes = structured_outcomes({{weather + clock, clock + call("weather", R"({"days":2,"city":"Rome"})")},
                                             {weather, call("weather", R"({"city": "Rome", "days": 3})")},
                                             {weather, clock},
                                             {weather, weather.substr(0, 40)},
                                             {"Hello.", "Hi."},
                                             {"Hello.", clock}});
  std::vector<std::vector<double>> scores;
  scores.reserve(outcomes.size());
  for (const Outcome& outcome : outcomes) {
    scores.push_back(
        {outcome.scores.at("tool_call_match"), outcome.scores.at("right_tool"), outcome.scores.at("valid_tool_call")});
  }
  EXPECT_EQ(scores, (std::vector<std::vector<double>>{{1, 1, 1}, {0, 1, 1}, {0, 0, 1}, {0, 0, 0}, {1, 1, 1}, {0, 0, 1}}));
  EXPECT_DOUBLE_EQ(structured_metric(outcomes, "argument_precision"), 3.0 / 4);
  EXPECT_DOUBLE_EQ(structured_metric(outcomes, "argument_recall"), 3.0 / 8);
  EXPECT_EQ(score_of_pair("tool_call_match", R"({"name": "f", "parameters": {"x": 1}})",
                          R"(<tool_call>{"name":"f","arguments":{"x":1}})"),
            1);
}

}  // namespace
}  // namespace rhea
