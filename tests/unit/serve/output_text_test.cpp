#include "rhea/serve/stop_filter.h"
#include "rhea/serve/tool_calls.h"

#include <gtest/gtest.h>

namespace rhea::serve {
namespace {

// The result must not depend on how the text is cut into tokens.
void expect_parsed(std::string_view text, std::string_view content, const std::vector<ToolCall>& calls,
                   const ResponseFormat& format = ResponseFormat::common()) {
  for (std::size_t piece = 1; piece <= text.size(); ++piece) {
    ToolCallParser parser(format, {"f", "g"});
    std::string streamed;
    for (std::size_t start = 0; start < text.size(); start += piece) {
      streamed += parser.push(text.substr(start, piece));
    }
    const ToolCallResponse rest = parser.finish();
    ASSERT_EQ(streamed + rest.content, content) << text << " in pieces of " << piece;
    ASSERT_EQ(rest.calls, calls) << text << " in pieces of " << piece;
  }
}

TEST(StopFilter, HoldsBackOnlyWhatMayBecomeAStopString) {
  StopFilter filter({"aab", "xyz"});
  EXPECT_EQ(filter.push("1a"), "1");
  EXPECT_EQ(filter.push("aa"), "a");
  EXPECT_EQ(filter.push("x"), "aa");
  EXPECT_FALSE(filter.has_stopped());
  EXPECT_EQ(filter.take_rest(), "x");
}

TEST(StopFilter, CutsAtTheEarliestStopString) {
  StopFilter filter({"late", "early"});
  EXPECT_EQ(filter.push("so ear"), "so ");
  EXPECT_EQ(filter.push("ly or late"), "");
  EXPECT_TRUE(filter.has_stopped());
  EXPECT_EQ(filter.push("!"), "");
  EXPECT_EQ(filter.take_rest(), "early or late!");
}

TEST(ToolCalls, Hermes) {
  expect_parsed("Sure.<tool_call>\n{\"name\": \"f\", \"arguments\": {\"a\": 1}}\n</tool_call>\n<tool_call>{\"name\": \"g\"}",
                "Sure.", {{"f", R"({"a":1})"}, {"g", "{}"}});
  expect_parsed(R"(<tool_call>{"name": "f", "arguments": {"a": "\"}</tool_call>"}}</tool_call> Done.)", " Done.",
                {{"f", R"({"a":"\"}</tool_call>"})"}});
  expect_parsed(R"(<tool_call>{"name": "f", "arguments": "{\"a\": 1}"}</tool_call>)", "", {{"f", R"({"a":1})"}});
}

TEST(ToolCalls, Llama) {
  expect_parsed(R"( {"name": "f", "parameters": {"a": [1]}})", "", {{"f", R"({"a":[1]})"}});
  expect_parsed(R"({"name": "f", "parameters": {}}; {"name": "g", "parameters": {}})", "", {{"f", "{}"}, {"g", "{}"}});
}

TEST(ToolCalls, InTheFormatOfTheTemplate) {
  const ChatTemplate chat("chat",
                          "{% for m in messages %}{{ m.content }}{% for c in m.tool_calls %}[TOOL_CALLS]{{ c.function.name }}"
                          "[CALL_ID]{{ c.id }}[ARGS]{{ c.function.arguments | tojson }}{% endfor %}</s>{% endfor %}");
  const ResponseFormat format = ResponseFormat::of(chat, {});
  expect_parsed(R"(So.[TOOL_CALLS]f[ARGS]{"a": 1}[TOOL_CALLS]g[CALL_ID]a12345678[ARGS]{})", "So.",
                {{"f", R"({"a":1})"}, {"g", "{}"}}, format);
  expect_parsed(R"([TOOL_CALLS]f[ARGS]{"a": )", R"([TOOL_CALLS]f[ARGS]{"a": )", {}, format);
}

TEST(ToolCalls, AnythingElseStaysContent) {
  for (const char* text : {"a < b [TOOL", " \n", R"({"name": "Ada"})", R"({"name": "f"} is JSON)", "{1, 2}", "[TOOL_CALLS][]",
                           R"(<tool_call>{"name": "f", "arguments": {"a": )", R"(<tool_call>{"name": "f", "arguments": 3})",
                           "<|python_tag|>print(1)", "[TOOL_CALLS]f", "<tool_call>\"\\"}) {
    expect_parsed(text, text, {});
  }
}

TEST(ToolCalls, ContentStreamsWithoutDelay) {
  ToolCallParser parser(ResponseFormat::common(), {"f"});
  EXPECT_EQ(parser.push("It is {cold} <to"), "It is {cold} ");
  EXPECT_EQ(parser.push("day>"), "<today>");
}

}  // namespace
}  // namespace rhea::serve
