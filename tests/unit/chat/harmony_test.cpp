#include "rhea/chat/harmony.h"

#include "rhea/chat/answer_stream.h"
#include "rhea/chat/thought_marks.h"
#include "rhea/chat/tool_calls.h"
#include "tests/unit/tokenizers/fixtures.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

constexpr std::string_view kAnalysis = "<|channel|>analysis<|message|>Hm, é <|en<|end|><|start|>assistant";

struct Streamed {
  std::string thoughts;
  std::string answer;
};

Streamed streamed(std::string_view response, std::size_t step) {
  Streamed shown;
  AnswerStream stream(false, "<|end|>",
                      [&shown](std::string_view text, bool is_thought) { (is_thought ? shown.thoughts : shown.answer) += text; });
  for (std::size_t at = 0; at < response.size(); at += step) {
    stream.push(response.substr(at, step));
  }
  stream.finish();
  return shown;
}

void expect_streamed(const std::string& response, std::string_view thoughts, std::string_view answer) {
  for (const std::size_t step : {1, 7, 1000}) {
    const Streamed shown = streamed(response, step);
    EXPECT_EQ(shown.thoughts, thoughts) << response;
    EXPECT_EQ(shown.answer, answer) << response;
  }
}

std::string after_analysis(std::string_view message) {
  return std::string(kAnalysis).append(message);
}

std::string without_reasoning_part(const std::string& response) {
  return response.substr(reasoning_length(response));
}

TEST(Harmony, TheFinalChannelIsTheAnswer) {
  for (const std::string message : {"<|channel|>final<|message|> Two", "<|channel|>final <|constrain|>json<|message|> Two"}) {
    expect_streamed(message, "", " Two");
    expect_streamed(after_analysis(message), "Hm, é <|en", " Two");
    EXPECT_EQ(without_reasoning_part(message), " Two");
    EXPECT_EQ(without_reasoning_part(after_analysis(message)), " Two");
    EXPECT_FALSE(has_unfinished_reasoning(after_analysis(message)));
  }
  expect_streamed("<|channel|>final<|message|>Two<|end|><|start|>user", "", "Two");
}

TEST(Harmony, CommentaryWithoutARecipientIsAThought) {
  const std::string response =
      after_analysis("<|channel|>commentary<|message|>A plan<|end|><|start|>assistant<|channel|>final<|message|>Two");
  expect_streamed(response, "Hm, é <|en\n\nA plan", "Two");
  EXPECT_EQ(without_reasoning_part(response), "Two");
}

TEST(Harmony, AResponseThatIsCutOffBeforeItsAnswerHasNone) {
  const std::string response = after_analysis("<|channel|>final<|message|>");
  for (std::size_t size = harmony::kChannel.size(); size < response.size(); ++size) {
    EXPECT_TRUE(has_unfinished_reasoning(response.substr(0, size))) << size;
    EXPECT_EQ(reasoning_length(response.substr(0, size)), 0U) << size;
    EXPECT_EQ(streamed(response.substr(0, size), 1).answer, "") << size;
  }
  EXPECT_EQ(thoughts_of(after_analysis("<|channel|>fin")), "Hm, é <|en");
}

TEST(Harmony, ReadsACallWithEveryKindOfHeader) {
  const std::vector<ToolCall> calls = {{.name = "get_it", .arguments = R"({"a":"to=x<|call|>"})"}};
  for (const std::string header : {
           " to=functions.get_it<|channel|>commentary json",
           " to=functions.get_it<|channel|>commentary <|constrain|>json",
           " to=functions.get_it<|channel|>commentary",
           "<|channel|>commentary to=functions.get_it <|constrain|>json",
           "<|channel|>commentary to=functions.get_it<|constrain|>json",
           "<|channel|>commentary to=functions.get_it json",
           "<|channel|>analysis to=functions.get_it",
       }) {
    const std::string call = header + R"(<|message|>{"a": "to=x<|call|>"})";
    for (const std::string& text : {call + "<|call|>", without_reasoning_part(after_analysis(call)), streamed(call, 1).answer,
                                    streamed(after_analysis(call), 1).answer}) {
      const ToolCallResponse read = read_tool_calls(text).value_or(ToolCallResponse());
      EXPECT_TRUE(read.calls == calls) << text;
      EXPECT_EQ(read.content, "") << text;
    }
    EXPECT_FALSE(has_unfinished_reasoning(call));
    EXPECT_FALSE(read_tool_calls(call.substr(0, call.size() - 1)).has_value()) << call;
  }
}

TEST(Harmony, OtherModelsKeepTheirText) {
  for (const std::string text : {"to", " to=you", "today <|channel|>final<|message|>x"}) {
    expect_streamed(text, "", text);
    EXPECT_EQ(reasoning_length(text), 0U);
    EXPECT_FALSE(has_unfinished_reasoning(text));
  }
}

TEST(Harmony, AStrayChannelIsPassedOver) {
  expect_streamed("<|channel|>commentary<|channel|>final<|message|>Yes.", "", "Yes.");
  expect_streamed("<|channel|>commentary to=assistant" + after_analysis("<|channel|>final<|message|>Yes."), "Hm, é <|en", "Yes.");
}

TEST(Harmony, PhisEndOfTurnIsNoMark) {
  const auto with = [](const std::string& tokens) {
    return test::Folder().load(R"({"model": {"type": "BPE", "merges": [], "vocab": {"<|end|>": 0)" + tokens + "}}}");
  };
  EXPECT_FALSE(is_thought_token(*with(""), "<|end|>"));
  EXPECT_TRUE(is_thought_token(*with(R"(, "<|channel|>": 1, "<|message|>": 2)"), "<|end|>"));
}

}  // namespace
}  // namespace rhea
