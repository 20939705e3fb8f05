#include "rhea/eval/hosted/chat_reply.h"
#include "rhea/eval/hosted/chat_request.h"
#include "rhea/eval/hosted/request_gate.h"
#include "rhea/eval/matching/schema_check.h"

#include <gtest/gtest.h>

#include <array>

namespace rhea {
namespace {

TEST(SchemaCheck, TellsWhatFitsFromWhatDoesNot) {
  const std::vector<std::array<const char*, 3>> cases = {
      {R"({"type": ["integer", "null"]})", "2.0", "2.5"},
      {R"({"type": "object"})", "{}", "{} Done."},
      {R"({"const": {"a": 1, "b": 2}})", R"({"b": 2, "a": 1})", R"({"a": 1})"},
      {R"({"required": ["a"]})", R"({"a": null})", "{}"},
      {R"({"properties": {"a": true}, "additionalProperties": false})", R"({"a": 1})", R"({"b": 1})"},
      {R"({"propertyNames": {"enum": ["a"]}})", R"({"a": 1})", R"({"b": 1})"},
      {R"({"items": {"$ref": "#/$defs/n"}, "$defs": {"n": {"exclusiveMinimum": 0}}})", "[1]", "[1, 0]"},
      {R"({"prefixItems": [{"type": "string"}], "items": false})", R"(["a"])", R"(["a", 1])"},
      {R"({"uniqueItems": true})", "[1, 2]", "[1, 1]"},
      {R"({"multipleOf": 0.1})", "0.3", "0.35"},
      {R"({"maxLength": 2})", R"("äö")", R"("abc")"},
      {R"({"pattern": "^\\u00e4"})", R"("äb")", R"("bä")"},
      {R"({"format": "date"})", R"("2024-02-29")", R"("29 February")"},
      {R"({"format": "date-time"})", R"("2024-01-02T03:04:05.678+01:00")", R"("2024-01-02")"},
      {R"({"oneOf": [{"minimum": 1}, {"minimum": 5}]})", "2", "6"},
      {R"({"anyOf": [{"type": "null"}, {"$ref": "#"}]})", "null", "1"},
      {R"({"x-unquoted": true, "enum": ["a b"]})", "a b", "a"}};
  for (const auto& [schema, fitting, other] : cases) {
    EXPECT_EQ(schema_violation(schema, fitting), "") << schema;
    EXPECT_NE(schema_violation(schema, other), "") << schema;
  }
}

TEST(HostedReply, IsALabelOnlyIfItEndedNormallyAndIsUnambiguous) {
  const AskedChat chat{.labels = {"pay", "us", "US"}};
  const auto read = [&chat](const char* text, ReplyEnding ending = ReplyEnding::kNormal) {
    return read_chat_reply(chat, {.ending = ending, .text = text});
  };
  EXPECT_EQ(read("<think>Hm.</think> **Pay**.").response, "pay");
  EXPECT_EQ(read("US").problem, "");
  EXPECT_TRUE(read("Us").is_misfit());
  EXPECT_TRUE(read("not pay").is_misfit());
  EXPECT_NE(read("pay", ReplyEnding::kBrokenOff).problem, "");
  EXPECT_NE(read("<think>pay", ReplyEnding::kCutOff).problem, "");
}

TEST(HostedRequest, TriesFirstWhatTheErrorsName) {
  std::vector<RequestForm> forms = forms_from({});
  for (const char* error : {"Use max_completion_tokens", "Temperature must be 1"}) {
    const RequestForm rejected = forms.front();
    prefer_forms_by_error(rejected, error, forms);
  }
  EXPECT_EQ(chat_request("", {.max_new_tokens = 5, .temperature = 2}, {}, forms.front()),
            R"({"messages": [], "max_completion_tokens": 5, "seed": 0})");
}

TEST(RequestGate, GivesUpOnlyOnALimitThatLasts) {
  using std::chrono::seconds;
  RequestGate gate(2);
  const auto start = RequestGate::Clock::now();
  EXPECT_FALSE(gate.note_rate_limit(start, std::chrono::hours(1)));
  EXPECT_TRUE(gate.note_rate_limit(start, {}));
  EXPECT_TRUE(gate.note_rate_limit(start + seconds(60), {}));
  EXPECT_FALSE(gate.note_rate_limit(start + seconds(200), {}));
  gate.note_success();
  EXPECT_TRUE(gate.note_rate_limit(start + seconds(200), {}));
}

}  // namespace
}  // namespace rhea
