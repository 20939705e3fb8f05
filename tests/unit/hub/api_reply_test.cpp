#include "rhea/hub/api_reply.h"

#include "rhea/hub/bodies/members.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

TEST(ApiReply, FindsTheTextInAnyLayout) {
  for (const std::string_view body :
       {R"({"choices": [{"message": {"content": "Yes.", "parsed": {}}, "finish_reason": "eos"}], "error": null})",
        "{'Choices': [{'text': 'Yes.', 'FinishReason': 'STOP'}]}",
        "{'role': 'assistant', 'content': [{'type': 'thinking', 'thinking': [{'text': 'Hm'}]}, {'text': 'Yes.'}]}",
        "{'candidates': [{'content': {'role': 'model', 'parts': [{'text': 'Yes.'}]}}]}",
        "{'output': {'message': {'role': 'assistant', 'content': [{'text': 'Yes.'}]}}, 'stopReason': 'end_turn'}",
        "{'status_code': 200, 'body': {'model': 'm', 'response': 'Yes.', 'done': True}}",
        R"({'output': [{'role': 'assistant', 'phase': 'commentary', 'content': 'Wait.'},
                          {'role': 'assistant', 'phase': 'final_answer', 'content': 'Yes.'}]})"}) {
    EXPECT_EQ(read_api_reply(body).ending, ReplyEnding::kNormal) << body;
    EXPECT_EQ(read_api_reply(body).text, "Yes.") << body;
  }
}

TEST(ApiReply, TellsHowItEnded) {
  const auto ending = [](const std::string& choice) { return read_api_reply("{'choices': [" + choice + "]}").ending; };
  EXPECT_EQ(ending("{'message': {'content': None}, 'finish_reason': 'length'}"), ReplyEnding::kCutOff);
  EXPECT_EQ(ending("{'message': {'content': 'Y'}, 'finish_reason': 'tired'}"), ReplyEnding::kBrokenOff);
  EXPECT_EQ(ending("{'message': {'content': [{'type': 'image'}]}, 'finish_reason': 'stop'}"), ReplyEnding::kBrokenOff);
  EXPECT_EQ(ending("{'message': {'refusal': 'No.'}, 'finish_reason': 'stop'}"), ReplyEnding::kRefused);
  EXPECT_EQ(ending("{'delta': {'content': 'Y'}, 'finish_reason': None}"), ReplyEnding::kNotAReply);
  EXPECT_EQ(ending("{'text': 'Paris', 'label': 'A'}"), ReplyEnding::kNotAReply);
}

TEST(ApiReply, KeepsTextBesideCalls) {
  const ApiReply reply = read_api_reply("{'role': 'assistant', 'content': 'Wait.', 'tool_calls': [{'function': {'name': 'f'}}]}");
  EXPECT_EQ(reply.text, "Wait.");
  EXPECT_EQ(reply.tool_calls.at(0).name + reply.tool_calls.at(0).arguments, "f{}");
}

TEST(ApiReply, FindsAnErrorInAnyNesting) {
  for (const std::string_view body : {"{'error': 'Why'}", "[{'error': {'code': 400, 'message': 'Why'}}]",
                                      "{'object': 'error', 'message': 'Why'}", "{'result': {'error': {'message': 'Why'}}}"}) {
    EXPECT_EQ(read_api_reply(body).ending, ReplyEnding::kError) << body;
    EXPECT_EQ(read_api_reply(body).error.message, "Why") << body;
  }
  EXPECT_EQ(read_api_error("{'message': {'detail': [{'loc': ['body', 'seed'], 'msg': 'Extra'}]}}").parameter, "seed");
  EXPECT_EQ(read_api_error("Bad Gateway\n").message, "Bad Gateway");
}

TEST(ApiReply, ReadsWhatPythonPrints) {
  JsonParser parser;
  EXPECT_EQ(parse_structure(R"({'a': ('it\'s "x"\xa0\U0001f600\\',), "b'": [None, True, -1e-05]})", parser)
                ->fields()
                .at(0)
                .second.items()
                .at(0)
                .string(),
            "it's \"x\"\u00a0\U0001f600\\");
  EXPECT_FALSE(parse_structure("[see above]", parser));
  EXPECT_FALSE(parse_structure("{'a': 'b}", parser));
}

TEST(ApiReply, FindsTheFormatOfALoggedRequest) {
  JsonParser parser;
  const auto format = [&parser](std::string_view record) { return logged_response_format(*parse_structure(record, parser)); };
  EXPECT_EQ(format("{'messages': [], 'response_format': {'type': 'json_object'}}"), R"({"type":"json_object"})");
  EXPECT_EQ(format(R"({"Request": "{'model': 'm', 'input': 'x', 'text': {'format': {'name': 'n', 'schema': {}}}}"})"),
            R"({"type":"json_schema","json_schema":{"name":"n","schema":{}}})");
  EXPECT_EQ(format("{'prompt': 'x', 'format': 'json'}"), "");
}

}  // namespace
}  // namespace rhea
