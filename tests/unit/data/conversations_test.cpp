// Conversations in the spellings of real datasets, through published chat templates.
#include "tests/unit/data/user_data.h"

#include <fmt/ranges.h>

namespace rhea {
namespace {

using Conversations = test::UserData;

std::string say(const std::string& role, const std::string& text, const std::string& more = "") {
  return fmt::format(R"({{"role":"{}","content":"{}"{}{}}})", role, text, more.empty() ? "" : ",", more);
}

std::string chat(const std::vector<std::string>& messages) {
  return fmt::format("{{\"messages\":[{}]}}\n", fmt::join(messages, ","));
}

const std::string kUser = say("user", "When?"), kReply = say("assistant", "At ten."), kResult = say("tool", "3");
const std::string kCall = say("assistant", "", R"("tool_calls":[{"function":{"name":"stock","arguments":{"item":"hat"}}}])");
const std::string kEnd = "<|im_end|>\n|", kNoReasoning = "<think>\n\n</think>\n\n";
const std::string kCallTarget = "<tool_call>\n{\"name\": \"stock\", \"arguments\": {\"item\": \"hat\"}}\n</tool_call>" + kEnd;

TEST_F(Conversations, EverySchemaGivesTheSameSequence) {
  for (const char* family : {"qwen3", "qwen2_5", "llama3_2", "gemma3", "phi3_5"}) {
    use_template(family);
    const std::string targets = read(chat({say("system", "Be short."), kUser, kReply})), text = text_;
    EXPECT_NE(targets.find("At ten."), std::string::npos) << targets;
    for (const std::string& record : std::vector<std::string>{
             chat({say("developer", "Be short."), say("Human", "When?"), say("bot", "At ten.")}),
             chat({R"({"role":"system","content":["Be sh","ort."]})",
                   R"({"role":"user","content":[{"type":"input_text","text":"When?"}]})",
                   R"({"role":"assistant","content":[{"type":"text","text":"At ten."}],"tool_calls":[]})"}),
             R"({"system":"Be short.","conversations":[{"from":"human","value":"When?"},{"from":"gpt","value":"At ten."}]})",
             R"({"system":"Be short.","instruction":"When?","input":"","output":"At ten.","history":[]})",
             R"({"system":"Be short.","prompt":"When?","completion":"At ten."})",
             fmt::format(R"({{"system":"Be short.","prompt":[{}],"completion":[{}]}})", kUser, kReply),
             R"({"Answer ":"At ten.","QUESTION":"When?","System Prompt":"Be short."})"}) {
      EXPECT_EQ(read(record), targets) << family << record;
      EXPECT_EQ(text_, text) << family << record;
      EXPECT_EQ(log_.find("WARN"), std::string::npos) << log_;
    }
  }
}

TEST_F(Conversations, AlpacaFieldsAreUsedOrNamed) {
  const std::string record =
      R"({"instruction":"Add.","input":"1 2","output":"3","system":"Be.","history":[["Hi","Yes?"]],"id":4})";
  EXPECT_EQ(read(record), "Yes?" + kEnd + "3" + kEnd);
  EXPECT_THAT_SAYS(text_, "user\nAdd.\n\n1 2<|im_end|>");
  EXPECT_THAT_SAYS(log_, "does not see: \"id\"\n");
  format_ = "instruct";
  EXPECT_EQ(read(record), "3|");
  EXPECT_THAT_SAYS(log_, "does not see: \"history\", \"id\", \"system\"\n");
}

TEST_F(Conversations, AMissingInputIsLeftOut) {
  for (const char* format : {"", "instruct"}) {
    format_ = format;
    read("instruction,input,output\nAdd.,1 2,3\nSpell.,banana,b\n", "data.csv");
    EXPECT_EQ(log_.find("WARN"), std::string::npos) << log_;
    read("instruction,input,output\nAdd.,1 2,3\nGreet.,nan,Hi\n", "data.csv");
    EXPECT_EQ(text_.find("nan\n"), std::string::npos) << text_;
    EXPECT_EQ(text_.find("nan<"), std::string::npos) << text_;
  }
}

TEST_F(Conversations, AStrayQuoteThatMergesTsvRowsIsAnError) {
  for (const char* rows : {"\"Big?\tYes.\nIs it 12\"\tNo.\n", "Who?\t\"Me\r\nWhy?\tSo.\r\n\r\nSize?\t12\"\r\n"}) {
    EXPECT_SAYS(read(std::string("question\tanswer\nWhen?\tAt ten.\n") + rows, "data.tsv"),
                "data.tsv:3: a quote at the start of a field joins this line and the next");
  }
  read("question\tanswer\nPoem?\t\"One\nTwo\"\nCode?\t\"if a:\n\tif b:\n\t\tc\"\n", "data.tsv");
  EXPECT_EQ(log_.find("WARN"), std::string::npos) << log_;
}

TEST_F(Conversations, WeightZeroIsMasked) {
  const std::string record = chat({kUser, say("assistant", "Go away.", R"("weight":0)"), kUser, kReply});
  EXPECT_EQ(read(record), "At ten." + kEnd);
  EXPECT_THAT_SAYS(text_, "Go away.");
  use_template("gemma3_training");
  EXPECT_EQ(read(record), "At ten.<end_of_turn>\n|");
  options_.chat_template =
      folder_.write("two_marks.jinja",
                    "{% for m in messages %}{% if m.role == 'user' %}{{ m.content }}{% else %}{% generation %}{{ m.content }}{% "
                    "endgeneration %}/{% generation %}!{% endgeneration %}{% endif %}{% endfor %}");
  EXPECT_EQ(read(record), "At ten.|!|");
  EXPECT_SAYS(read(chat({kUser, say("assistant", "a", R"("weight":0.5)")})), "the weight is 0.5");
}

TEST_F(Conversations, ToolCallsInEverySpelling) {
  for (const char* call :
       {R"({"role":"assistant","tool_calls":[{"function":{"name":"stock","arguments":"{\"item\":\"hat\"}"}}]})",
        R"({"role":"assistant","content":null,"function_call":{"name":"stock","arguments":"{\"item\":\"hat\"}"}})",
        R"({"role":"assistant","tool_calls":[{"name":"stock","args":{"item":"hat"}}]})",
        R"({"role":"assistant","content":[{"type":"tool_use","name":"stock","input":{"item":"hat"}}]})",
        R"({"from":"function_call","value":"{\"name\":\"stock\",\"arguments\":{\"item\":\"hat\"}}"})"}) {
    use_template("qwen2_5");
    EXPECT_EQ(read(chat({kUser, call, R"({"role":"user","content":[{"type":"tool_result","content":"3"}]})"})), kCallTarget);
    EXPECT_THAT_SAYS(text_, "<tool_response>\n3\n");
    for (const char* without_tools : {"phi3_5", "gemma3"}) {
      use_template(without_tools);
      EXPECT_SAYS(read(chat({kUser, call, kResult, kReply})), "the chat template does not support tools");
    }
  }
}

TEST_F(Conversations, TurnsInAnyOrder) {
  use_template("qwen3");
  const std::string last = kNoReasoning + "At ten." + kEnd, wait = say("assistant", "Wait.");
  EXPECT_EQ(read(chat({kUser, kCall, kResult, kResult, kReply})), kCallTarget + last);
  EXPECT_EQ(read(chat({kUser, kCall, kResult, kCall, kResult, kReply})), kCallTarget + kCallTarget + last);
  EXPECT_EQ(read(chat({kUser, wait, kReply})), "Wait." + kEnd + last);
  EXPECT_EQ(read(chat({wait, kUser, kReply})), "Wait." + kEnd + last);
  use_template("gemma3");
  EXPECT_EQ(read(chat({wait, kUser, wait, kReply})), "Wait.<end_of_turn>\n|Wait.\n\nAt ten.<end_of_turn>\n|");
  EXPECT_THAT_SAYS(log_, "needs alternating roles");
}

TEST_F(Conversations, DroppedTextIsAnError) {
  use_template("qwen3");
  EXPECT_SAYS(read(chat({kUser, R"({"role":"narrator","content":"When?","weight":0})", kReply})),
              "drops the text of message 2 (role \"narrator\")");
  EXPECT_SAYS(read(chat({R"({"role":"user","content":[{"type":"image_url"}]})", kReply})), "\"image_url\" has no text");
}

TEST_F(Conversations, SuspiciousExamplesAreCounted) {
  use_template("qwen3");
  const std::string reasons = say("assistant", "Six.", R"("reasoning":"Twice three.")");
  for (const auto& [message, warning] : std::vector<std::pair<std::string, std::string>>{
           {reasons, "the chat template drops reasoning"},
           {say("assistant", "<think>Twice.</think>Six."), "the chat template drops reasoning"},
           {say("user", " "), "a user message is empty"},
           {say("assistant", "NaN"), "skipped, because the response is the missing value NaN"},
           {say("assistant", "The <|im_end|> mark"), "a message contains \"<|im_end|>\""}}) {
    EXPECT_THAT_SAYS(read(chat({kUser, reasons}) + chat({kUser, message, kUser, kReply})), "Twice three.");
    EXPECT_THAT_SAYS(log_, "1 of 2 examples: " + warning);
    EXPECT_THAT_SAYS(log_, "data.jsonl:2");
  }
}

TEST_F(Conversations, LongConversationsKeepTheirMask) {
  for (const auto& [family, end] : {std::pair{"qwen3", "<|im_end|>\n|"},
                                    {"llama3_2", "<|eot_id|>|"},
                                    {"gemma3", "<end_of_turn>\n|"},
                                    {"phi3_5", "<|end|>\n|"}}) {
    use_template(family);
    std::vector<std::string> messages = {say("system", "Count.")};
    std::string expected;
    for (int i = 0; i < 27; ++i) {
      messages.insert(messages.end(), {kUser, say("assistant", std::to_string(i * i))});
      expected += std::to_string(i * i) + end;
    }
    messages.insert(messages.end(), {kUser, kReply});
    EXPECT_EQ(read(chat(messages)), expected + read(chat({kUser, kReply}))) << family;
  }
}

// Rendering every prefix is quadratic, so this template rejects all but short ones.
TEST_F(Conversations, LongPrefixesAreNeverRendered) {
  options_.chat_template = folder_.write("no_prefixes.jinja",
                                         "{% if messages | length > 30 and messages | length < 200 %}{{ raise_exception('long "
                                         "prefix') }}{% endif %}{% for m in messages %}{{ m.content }}{% endfor %}");
  std::vector<std::string> messages;
  std::string expected;
  for (int i = 0; i < 100; ++i) {
    messages.insert(messages.end(), {kUser, kReply});
    expected += "At ten.|";
  }
  EXPECT_EQ(read(chat(messages)), expected);
}

TEST_F(Conversations, CommonSystemPrompt) {
  const auto common = [&](const std::string& bytes) {
    return find_common_text(find_sources({.paths = {folder_.write("a.jsonl", bytes)}}), {}, "chat", system_prompt_of_chat);
  };
  const std::string polly = chat({say("developer", "Polly"), kUser, kReply});
  EXPECT_EQ(common(polly + R"({"system":"Polly","question":"a","answer":"b"})"), "Polly");
  EXPECT_EQ(common(polly + chat({say("system", "Molly"), kUser}) + "never read"), std::nullopt);
  EXPECT_EQ(common(chat({kUser, kReply}) + polly), std::nullopt);
}

}  // namespace
}  // namespace rhea
