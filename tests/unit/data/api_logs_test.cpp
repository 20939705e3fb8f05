// What applications log, against the same conversation as plain OpenAI messages.
#include "tests/unit/data/user_data.h"

#include "rhea/core/json_string.h"
#include "rhea/data/sample_formats/chat_record.h"

#include <fmt/format.h>

namespace rhea {
namespace {

class ApiLogs : public test::UserData {
 protected:
  void expect_same(const std::string& plain, const std::vector<std::string>& records) {
    const std::string targets = read(plain);
    const std::string text = text_;
    for (const std::string& record : records) {
      EXPECT_EQ(read(record), targets) << record;
      EXPECT_EQ(text_, text) << record;
    }
  }

  static std::string exchange(const std::string& request, const std::string& response) {
    return fmt::format(R"({{"request":{},"response":{}}})", request, response);
  }

  static std::string with_reply(const std::string& keys) {
    return R"({"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":"Go away.",)" + keys +
           R"(},{"role":"user","content":"Pardon?"},{"role":"assistant","content":"Yes."}]})";
  }
};

TEST_F(ApiLogs, EveryApiGivesTheSameTokensAndMask) {
  use_template("qwen3");
  const std::string schema = R"({"type":"object","properties":{"item":{"type":"string"}}})";
  const std::string tools = R"("tools":[{"type":"function","function":{"name":"stock","parameters":)" + schema + "}}]";
  const std::string prompt = R"({"role":"system","content":"Sell."},{"role":"user","content":"Rope?"})";
  const std::string arguments = R"("{\"item\": \"\\u7ef3\"}")";
  const std::string reply = R"({"role":"assistant","reasoning_content":"Count.","content":"Wait.","tool_calls":[)"
                            R"({"id":"c","type":"function","function":{"name":"stock","arguments":)";
  const std::string chat_request = fmt::format(R"({{"model":"m","messages":[{}],{}}})", prompt, tools);
  const std::string completion = R"({"choices":[{"finish_reason":"tool_calls","message":)" + reply + arguments + "}}]}}]}";
  const std::string responses_request =
      R"({"model":"m","instructions":"Sell.","input":"Rope?","tools":[{"type":"function","name":"stock","parameters":)" + schema +
      "}]}";
  const std::string response =
      R"({"object":"response","output":[{"type":"reasoning","content":[{"type":"reasoning_text","text":"Count."}]},)"
      R"({"type":"message","role":"assistant","content":[{"type":"output_text","text":"Wait."}]},)"
      R"({"type":"function_call","call_id":"c","name":"stock","arguments":)" +
      arguments + "}]}";
  const std::string anthropic_request =
      R"({"system":[{"type":"text","text":"Sell."}],"messages":[{"role":"user","content":"Rope?"}],)"
      R"("tools":[{"name":"stock","input_schema":)" +
      schema + "}]}";
  const std::string anthropic =
      R"({"type":"message","role":"assistant","content":[{"type":"thinking","thinking":"Count."},)"
      R"({"type":"text","text":"Wait."},{"type":"tool_use","id":"c","name":"stock","input":{"item":"绳"}}]})";
  const std::string split_turn =
      R"({"role":"assistant","content":"","reasoning_content":"Count."},{"role":"assistant","content":"Wait."},)"
      R"({"role":"tool_call","content":"{\"name\":\"stock\",\"arguments\":{\"item\":\"绳\"}}"})";
  expect_same(fmt::format(R"({{"messages":[{},{}{{"item":"绳"}}}}}}]}}],{}}})", prompt, reply, tools),
              {exchange(chat_request, completion), exchange(json_string(chat_request), json_string(completion)),
               exchange(responses_request, response), exchange(anthropic_request, anthropic),
               fmt::format(R"({{"messages":[{}],{},"response":{}}})", prompt, tools, completion),
               fmt::format(R"({{"messages":[{},{}],{}}})", prompt, split_turn, tools)});
  EXPECT_THAT_SAYS(text_, "Count.\n</think>\n\nWait.\n<tool_call>\n{\"name\": \"stock\", \"arguments\": {\"item\": \"绳\"}}");
}

TEST_F(ApiLogs, AFlagKeepsAMessageOfGeminiOutOfTheLoss) {
  use_template("qwen3");
  expect_same(with_reply(R"("weight":0)"),
              {R"({"contents":[{"role":"user","parts":["Hi"]},{"role":"model","parts":["Go away."],"loss":false},)"
               R"({"role":"user","parts":["Pardon?"]},{"role":"model","parts":["Yes."]}]})"});
}

TEST_F(ApiLogs, JsonThatOnlyResemblesALogStaysText) {
  for (const std::string json :
       {R"({"role": "admin", "content": "x"})", R"({"choices": ["a", "b"]})", R"({"status": "incomplete"})"}) {
    EXPECT_THAT_SAYS(read(fmt::format(R"({{"prompt":"Hi","response":{}}})", json_string(json))), json);
  }
  read(R"({"prompt":{"messages":["Call me."]},"response":"Spam"})");
  EXPECT_THAT_SAYS(text_, R"({"messages": ["Call me."]})");
}

TEST_F(ApiLogs, ACutOffResponseIsNotTrainedOn) {
  const std::string cut = R"({"choices":[{"finish_reason":"length","message":{"role":"assistant","content":"We ha"}}]})";
  const std::string targets = read(R"({"prompt":"Hi","response":)" + cut + "}\n" + R"({"prompt":"Hi","response":"Yes."})");
  EXPECT_EQ(targets.find("We ha"), std::string::npos) << targets;
  EXPECT_THAT_SAYS(log_, "cut off");
}

TEST_F(ApiLogs, WhatIsNoAnswerIsSkipped) {
  const std::string request = R"({"model":"m","messages":[{"role":"user","content":"Hi"}]})";
  const std::string good = exchange(request, R"("{\"team\": 1}")");
  const std::string targets = read(good);
  for (const std::string& record :
       {exchange(request, R"({"error":{"message":"Rate limit"}})"), exchange(request, R"({"status_code":200,"body":{}})"),
        exchange(request, R"({"object":"response","status":"failed","output":[]})"),
        exchange(request, R"({"choices":[{"message":{"role":"assistant","content":null,"refusal":"No."}}]})"),
        exchange(R"({"model":"m","previous_response_id":"r","input":"And then?"})", R"("Rope.")")}) {
    EXPECT_EQ(read(fmt::format("{}\n{}", good, record)), targets) << record;
    EXPECT_THAT_SAYS(log_, "skipped, because the logged");
  }
}

TEST_F(ApiLogs, OrdinaryDataKeepsItsMeaning) {
  for (const std::string prompt : {R"({"model": "Civic", "year": 2019, "input": "brakes"})",
                                   R"({"rubric": "Kind?", "messages": [{"role": "user", "content": "Hi"}]})"}) {
    read(fmt::format(R"({{"prompt":{},"response":"Yes."}})", prompt));
    EXPECT_THAT_SAYS(text_, prompt);
  }
  const std::string chat =
      R"({"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":"Yes."},{"role":"user","content":"Bye"}])";
  expect_same(chat + "}", {chat + R"(,"answer":"7"})"});
}

TEST_F(ApiLogs, FlagsOfOtherTrainersMaskAResponse) {
  const std::string among_items =
      R"({"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":"Go away.","loss":false},)"
      R"({"role":"user","content":"Pardon?"},{"type":"reasoning"},{"role":"assistant","content":"Yes."}]})";
  expect_same(with_reply(R"("weight":0)"), {among_items});
  expect_same(with_reply(R"("weight":0)"), {with_reply(R"("loss":false)"), with_reply(R"("loss_weight":0.0)"),
                                            with_reply(R"("masked":true)"), with_reply(R"("train_detail":[{"train":false}])")});
  expect_same(with_reply(R"("weight":1)"), {with_reply(R"("loss":true)"), with_reply(R"("masked":false)")});
  EXPECT_THROW(read(with_reply(R"("loss":2.3)")), Error);
}

}  // namespace
}  // namespace rhea
