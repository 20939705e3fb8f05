#include "rhea/chat/answer_stream.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/clock.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

constexpr const char* kXmlCall =
    "<tool_call>\n<function={{ f.name }}>\n{% for k, v in f.arguments.items() %}<parameter={{ k }}>\n"
    "{{ v if v is string else v | tojson }}\n</parameter>\n{% endfor %}</function>\n</tool_call>";

ResponseFormat format_with(const std::string& call) {
  const std::string source =
      "{% for m in messages %}<{{ m.role }}>{% if m.reasoning_content %}<muse>{{ m.reasoning_content }}</muse>{% endif %}"
      "{{ m.content }}{% for c in m.tool_calls %}{% set f = c.function %}" +
      call + "{% endfor %}<stop>{% endfor %}{% if add_generation_prompt %}<assistant>{% endif %}";
  return ResponseFormat::of({"own.jinja", source}, {});
}

TEST(ToolCallFormats, MarksOfNoKnownModelAreRead) {
  const ResponseFormat format = format_with("<use>{{ f.name }}<with>{{ f.arguments | tojson }}</use>");
  EXPECT_EQ(format.in_common_form(R"(<muse>Hm</muse>So:<use> f <with>{"a": "</use>"}</use><use>g<with>{})"),
            R"(<think>Hm</think>So:<tool_call>{"name":"f","arguments":{"a":"</use>"}}</tool_call>)"
            R"(<tool_call>{"name":"g","arguments":{}}</tool_call>)");
  EXPECT_EQ(format.in_common_form("<muse>Hm"), "<think>Hm");
  EXPECT_FALSE(read_tool_calls(format.in_common_form(R"(<use>f<with>{"a": )")).has_value());
  EXPECT_EQ(format.read_calls(R"(<tool_call>{"arguments": {}, "name": "f"})").value().calls.size(), 1U);
  EXPECT_TRUE(format.is_call_mark("<with>"));
  EXPECT_FALSE(format.is_call_mark("<stop>"));
}

TEST(ToolCallFormats, ATemplateThatLosesArgumentsIsNamed) {
  const std::string problem =
      format_with("<use>{{ f.name }} {{ f.arguments | list }}{{ f.arguments.values() | join }}</use>").problem;
  EXPECT_TRUE(problem.starts_with("own.jinja: Rhea cannot parse")) << problem;
}

TEST(ToolCallFormats, TheSchemaTellsTextsFromOtherValues) {
  const ResponseFormat format = format_with(kXmlCall);
  const auto arguments = [&format](const std::string& value, const TextParameters& texts) {
    const std::string call = "<tool_call><function=f><parameter=a>\n" + value + "\n</parameter></function>";
    return format.read_calls(call, texts).value().calls.at(0).arguments;
  };
  const TextParameters text = {{{"f", "a"}, false}};
  const TextParameters text_or_null = {{{"f", "a"}, true}};
  EXPECT_EQ(arguments("5", {}), R"({"a":5})");
  EXPECT_EQ(arguments(" x\n", {}), R"({"a":" x\n"})");
  EXPECT_EQ(arguments("'x'", {}), R"({"a":"'x'"})");
  EXPECT_EQ(arguments("a</parameter>b", {}), R"({"a":"a</parameter>b"})");
  EXPECT_EQ(arguments("5", text_or_null), R"({"a":"5"})");
  EXPECT_EQ(arguments("null", text), R"({"a":"null"})");
  EXPECT_EQ(arguments("null", text_or_null), R"({"a":null})");
  EXPECT_FALSE(format.read_calls("<tool_call><function=f><parameter=a>\n5\n</parameter>").has_value()) << "more may follow";
}

// Quadratic time would take minutes.
TEST(ToolCallFormats, LongResponsesTakeLinearTime) {
  const ResponseFormat format = format_with(kXmlCall);
  const double start = monotonic_seconds();
  for (const std::string piece : {"        ", "</parameter>", "<tool_call><function=f></function>"}) {
    for (std::string text : {"", "<muse>", "<|channel|>", "<tool_call><function=f><parameter=a>"}) {
      AnswerStream stream(false, "<stop>", [](std::string_view, bool) {}, format);
      stream.push(text);
      for (int i = 0; i < 30'000; ++i) {
        stream.push(piece);
        text += piece;
      }
      static_cast<void>(format.read_calls(text));
    }
  }
  EXPECT_LT(monotonic_seconds() - start, 20);
}

}  // namespace
}  // namespace rhea
