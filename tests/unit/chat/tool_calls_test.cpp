#include "rhea/chat/tool_calls.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(ToolCallFormats, AllSpellTheSameCalls) {
  const std::vector<ToolCall> calls = {{"f", R"({"a":"x\"}","b":[-1.5,true,null]})"}, {"g", "{}"}};
  for (const char* response : {
           R"(<tool_call>{"name":"f","arguments":{"a":"x\"}","b":[-1.5,true,null]}}</tool_call><tool_call>{"name":"g"})",
           R"(<|python_tag|>{"name":"f","parameters":{"a":"x\"}","b":[-1.5,true,null]}}; {"name":"g","arguments":"{}"})",
           R"([TOOL_CALLS]f[CALL_ID]7[ARGS]{"a":"x\"}","b":[-1.5,true,null]}[TOOL_CALLS]g[ARGS]{})",
           R"(<|tool_call>call:f{a:<|"|>x"}<|"|>,b:[-1.5,true,null]}<tool_call|><|tool_call>call:g{}<tool_call|>)",
           (R"(<start_function_call>call:f{a:<escape>x"}<escape>,b:[-1.5,true,null]}<end_function_call>)"
            "<start_function_call>call:g{}<end_function_call>"),
           R"(<|tool_call_start|>[f(a='x"}', b=[-1.5, True, None]), g()]<|tool_call_end|>)",
           "<function_calls>f(a=\"x\\\"}\", b=[-1.5, true, null])\ng()</function_calls>",
           ("<tool_call><function=f><parameter=a>\nx\"}\n</parameter><parameter=b>\n[-1.5, true, null]\n</parameter>"
            "</function></tool_call><tool_call><function=g></function></tool_call>"),
       }) {
    const ToolCallResponse read = read_tool_calls(std::string("So:") + response).value();
    EXPECT_EQ(read.content, "So:") << response;
    EXPECT_TRUE(read.calls == calls) << response;
    EXPECT_FALSE(read_tool_calls(std::string_view(response).substr(0, 35)).has_value()) << response;
  }
}

TEST(ToolCallFormats, TheSchemaTellsTextsFromOtherValues) {
  const auto arguments = [](const std::string& value, const TextParameters& texts) {
    const std::string call = "<tool_call><function=f><parameter=a>\n" + value + "\n</parameter></function>";
    return read_tool_calls(call, texts).value().calls.at(0).arguments;
  };
  const TextParameters text = {{{"f", "a"}, false}};
  const TextParameters text_or_null = {{{"f", "a"}, true}};
  EXPECT_EQ(arguments("5", {}), R"({"a":5})");
  EXPECT_EQ(arguments(" x\n", {}), R"({"a":" x\n"})");
  EXPECT_EQ(arguments("'x'", {}), R"({"a":"'x'"})");
  EXPECT_EQ(arguments("5", text_or_null), R"({"a":"5"})");
  EXPECT_EQ(arguments("null", text), R"({"a":"null"})");
  EXPECT_EQ(arguments("null", text_or_null), R"({"a":null})");
}

}  // namespace
}  // namespace rhea
