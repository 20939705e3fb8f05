#include "rhea/chat/answer_stream.h"
#include "rhea/chat/response_format.h"
#include "rhea/core/clock.h"
#include "rhea/core/files.h"
#include "rhea/core/json_view.h"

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
  const TextParameters text{.types = {{{"f", "a"}, {"string"}}}};
  const TextParameters text_or_null{.types = {{{"f", "a"}, {"string", "null"}}}};
  EXPECT_EQ(arguments("5", {}), R"({"a":5})");
  EXPECT_EQ(arguments(" x\n", {}), R"({"a":" x\n"})");
  EXPECT_EQ(arguments("'x'", {}), R"({"a":"'x'"})");
  EXPECT_EQ(arguments("a</parameter>b", {}), R"({"a":"a</parameter>b"})");
  EXPECT_EQ(arguments("5", text_or_null), R"({"a":"5"})");
  EXPECT_EQ(arguments("null", text), R"({"a":"null"})");
  EXPECT_EQ(arguments("null", text_or_null), R"({"a":null})");
  EXPECT_FALSE(format.read_calls("<tool_call><function=f><parameter=a>\n5\n</parameter>").has_value()) << "more may follow";
}

TextParameters parameters_of_f(const std::string& schema) {
  const std::string place = "a tool";
  std::string function = R"({"name": "f", "parameters": )" + schema + "}";
  TextParameters parameters;
  add_text_parameters(JsonParser().parse(place, function), parameters);
  return parameters;
}

TEST(ToolCallFormats, AValueTakesAnyTypeThatItsSchemaAllows) {
  const ResponseFormat format = format_with(kXmlCall);
  const auto value_of = [&format](const std::string& text, const std::string& schema) {
    const TextParameters texts = parameters_of_f(R"({"$defs": {"n": {"type": "number"}}, "properties": {"a": )" + schema + "}}");
    const std::string call = "<tool_call><function=f><parameter=a>\n" + text + "\n</parameter></function>";
    return format.read_calls(call, texts).value().calls.at(0).arguments;
  };
  const std::string one_or_more = R"({"anyOf": [{"type": "string"}, {"type": "array", "items": {"type": "string"}}]})";
  EXPECT_EQ(value_of(R"(["x", "y"])", one_or_more), R"({"a":["x","y"]})");
  EXPECT_EQ(value_of("5", one_or_more), R"({"a":"5"})");
  EXPECT_EQ(value_of("5", R"({"type": "STRING"})"), R"({"a":"5"})");
  EXPECT_EQ(value_of("5", R"({"type": ["string", "integer"]})"), R"({"a":5})");
  EXPECT_EQ(value_of("2.5", R"({"type": ["string", "integer"]})"), R"({"a":"2.5"})");
  EXPECT_EQ(value_of("False", R"({"enum": ["auto", false]})"), R"({"a":false})");
  EXPECT_EQ(value_of("5", R"({"oneOf": [{"const": "all"}, {"$ref": "#/$defs/n"}]})"), R"({"a":5})");
  EXPECT_EQ(value_of("2.50", R"({"type": "number"})"), R"({"a":2.5})");
}

TEST(ToolCallFormats, WithoutASchemaEveryLiteralCounts) {
  EXPECT_EQ(format_with(kXmlCall).in_common_form("<tool_call><function=f><parameter=a>\n3.10\n</parameter><parameter=b>\n3.1\n"
                                                 "</parameter><parameter=c>\n30\n</parameter></function></tool_call>"),
            R"(<tool_call>{"name":"f","arguments":{"a":3.1,"b":3.1,"c":30}}</tool_call>)");
}

TEST(ToolCallFormats, OnlyADeclaredKeyEndsAnUnescapedQuote) {
  const ResponseFormat python =
      ResponseFormat::of({"lfm", read_file(".venv/templates/trl/chat_templates/lfm2_2_5_v2.jinja", 1U << 20U)}, {.messages = {}});
  const std::string properties = R"({"properties": {"a": {"type": "string"}, "n": {"type": "integer"}})";
  const TextParameters closed = parameters_of_f(properties + "}");
  const std::string call = "<|tool_call_start|>[f(a='SET b='x', c='y'', n=1)]<|tool_call_end|>";
  EXPECT_EQ(python.read_calls(call, closed).value().calls.at(0).arguments, R"({"a":"SET b='x', c='y'","n":1})");
  const TextParameters open = parameters_of_f(properties + R"(, "additionalProperties": true})");
  EXPECT_EQ(python.read_calls(call, open).value().calls.at(0).arguments, R"({"a":"SET b='x","c":"y'","n":1})");
  const std::string tagged = "<tool_call><function=f><parameter=a>\nx\n</parameter><parameter=c>\ny\n</parameter></function>";
  EXPECT_EQ(format_with(kXmlCall).read_calls(tagged, closed).value().calls.at(0).arguments, R"({"a":"x","c":"y"})");
}

TEST(ToolCallFormats, BareJsonIsACallOnlyWithTheFieldsOfOne) {
  for (const char* answer : {R"({"name": "f"})", R"({"name": "f", "description": "Deletes"})", R"({"a": "<tool_call>"})",
                             R"({"name": "f", "description": "Deletes", "parameters": {}})"}) {
    const ToolCallResponse read = read_tool_calls(answer).value();
    EXPECT_TRUE(read.calls.empty()) << answer;
    EXPECT_EQ(read.content, answer);
  }
  for (const char* call : {R"({"name": "f", "arguments": {}})", R"({"type": "function", "name": "f", "parameters": {}})",
                           R"(<|python_tag|>{"name": "f"})"}) {
    EXPECT_EQ(read_tool_calls(call).value().calls.size(), 1U) << call;
  }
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
