// Which messages, tools and identity a record has, in each layout.
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/core/hash.h"
#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/sample_formats/pair_record.h"
#include "rhea/data/sample_formats/prompt_hashes.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/core/parsed_json.h"
#include "tests/unit/data/user_data.h"

#include <fmt/ranges.h>

namespace rhea::test {
namespace {

// Expands each @ROLE(TEXT) to a message.
std::string with_messages(std::string json) {
  for (std::size_t at = json.find('@'); at != std::string::npos; at = json.find('@')) {
    json.replace(json.find(')', at), 1, R"("})");
    json.replace(json.find('(', at), 1, R"(", "content": ")");
    json.replace(at, 1, R"({"role": ")");
  }
  return json;
}

// Writes each message as its role's initial and its text, with a thought in brackets, and "!" after a masked response.
std::string outline_of(const std::vector<jinja::Value>& messages) {
  std::vector<std::string> turns;
  for (const jinja::Value& message : messages) {
    const std::string_view role = string_field(message, "role");
    std::string& turn = turns.emplace_back(fmt::format("{}:{}", role.front(), content_text(message)));
    if (const std::string_view thought = string_field(message, "reasoning_content"); !thought.empty()) {
      turn += fmt::format("[{}]", thought);
    }
    for (const jinja::Value& call : list_field(message, "tool_calls")) {
      const jinja::Value function = get_field(call, "function");
      turn += fmt::format("{}{}", string_field(function, "name"), jinja::to_json(get_field(function, "arguments"), {}));
    }
    turn += role == "assistant" && is_masked(message) ? "!" : "";
  }
  return fmt::to_string(fmt::join(turns, " "));
}

ChatRecord chat_in(const std::string& json, bool reads_prompts = false, const std::vector<std::string>& columns = {}) {
  return ChatRecordReader(columns, reads_prompts, ReadOptions()).read(ParsedJson(with_messages(json)).top());
}

PromptHashes hashes_in(const FormatOptions& options, const std::string& json) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  return build_sample_format(options, *tokenizer, folder / "bytes")->hash_prompt(ParsedJson(with_messages(json)).top());
}

TEST(RecordHashes, AreTheSameInEveryFormat) {
  for (const auto& [format, json] : {std::pair{"chat", R"({"system": "S", "prompt": "T e a?", "response": "Yes"})"},
                                     {"instruct", R"({"instruction": "Tea?", "output": "Yes", "id": 1})"},
                                     {"instruct", R"({"input": "Te", "instruction": "a?", "output": "Yes"})"},
                                     {"prompt", R"({"prompt": "Tea?", "answer": "Yes"})"},
                                     {"preference", R"({"prompt": "Tea?", "chosen": "Yes", "rejected": "No"})"},
                                     {"preference_text", R"({"prompt": "Tea?", "chosen": "Yes", "rejected": "No"})"}}) {
    const PromptHashes hashes = hashes_in({.name = format, .chat_template = "alpaca"}, json);
    EXPECT_EQ(hashes.prompt, xxh64("tea?")) << json;
    EXPECT_EQ(hashes.example, xxh64("tea?yes")) << json;
  }
  EXPECT_EQ(hashes_in({.name = "preference_text"}, R"({"chosen": "Tea? Yes", "rejected": "Tea? No"})").prompt, xxh64("tea?"));
  EXPECT_EQ(hashes_in({.name = "instruct", .prompt_template = "{{ n }}?"}, R"({"n": 12, "output": "x"})").prompt, xxh64("12"));
}

TEST(RecordHashes, TellThePartsOfAChatApart) {
  const PromptHashes hashes = hash_messages(
      chat_in(R"({"messages": [@system(S), @assistant(H), @user(A), @assistant(B), @user(C), @assistant(D)]})").messages);
  EXPECT_EQ(hashes.system, xxh64("s"));
  EXPECT_EQ(hashes.prompt, xxh64("a"));
  EXPECT_EQ(hashes.turns, xxh64("ac"));
  EXPECT_EQ(hashes.example, xxh64("achbd"));
}

TEST(ChatRecords, HaveTheMessagesOfTheirLayout) {
  for (const auto& [json, outline] : {
           std::pair{R"({"history": [["A", "B"]], "prompt": [@user(C), @assistant(D), @user(E)], "completion": "F"})",
                     "u:A a:B u:C a:D! u:E a:F"},
           {R"({"question": "A", "history": "a cough", "answer": "B"})", "u:A a:B"},
           {R"({"question": "A", "context": "B", "answer": 0})", "u:A\n\nB a:0"},
           {R"({"prompt": "A", "response": [{"text": "B", "label": null}]})", R"(u:A a:[{"text": "B", "label": null}])"},
           {R"({"prompt": "A", "response": [1, 2]})", "u:A a:[1, 2]"},
           {R"({"messages": [@user(A), {"role": "assistant", "content": ["B", "C"]}]})", R"(u:A a:["B", "C"])"},
           {R"({"messages": [@prompter(A), {"role": "ai", "content": "B", "train": false},
                             {"from": "gpt", "value": "C", "weight": "0"}, {"from": "gpt", "value": "D", "weight": 1}]})",
            "u:A a:B! a:C! a:D"},
           {R"({"messages": [@user(A), {"role": "assistant", "content": [{"type": "thinking", "thinking": "B"},
                                        {"type": "thinking", "thinking": "C"}, {"type": "text", "text": "D"}]}]})",
            "u:A a:D[BC]"},
           {R"({"messages": [{"role": "user",
                              "content": [{"type": "tool_result", "content": "A"}, {"type": "text", "text": "B"}]}]})",
            "t:A u:B"},
           {R"({"messages": [@observation(<tool_response> A </tool_response> <tool_response>B</tool_response>)]})", "t:A t:B"},
           {R"({"contents": [{"parts": [{"text": "A"}]},
                {"role": "model", "parts": [{"text": "B", "thought": true}, {"functionCall": {"name": "f", "args": {"x": 1}}}]},
                {"parts": [{"function_response": {"name": "f", "response": {"y": 2}}}]}]})",
            R"(u:A a:[B]f{"x": 1} t:{"y": 2})"},
           {R"({"query": "A", "tools": [{"name": "f"}],
                "answers": [{"name": "f", "arguments": {}}, {"name": "g", "arguments": {}}]})",
            "u:A a:f{}g{}"},
           {R"({"query": "A", "answer": [{"name": "f", "arguments": {}}]})", R"(u:A a:[{"name": "f", "arguments": {}}])"},
       }) {
    EXPECT_EQ(outline_of(chat_in(json).messages), outline) << json;
  }
  EXPECT_EQ(outline_of(chat_in(R"({"prompt": "A", "chosen": "B"})", false, {"messages=chosen"}).messages), "u:A a:B");
}

TEST(ChatRecords, APromptEndsWithItsReference) {
  for (const auto& [json, outline] : {std::pair{R"({"prompt": "A", "solution": "B", "answer": "C"})", "u:A a:C"},
                                      {R"({"messages": [@user(A), @assistant(B)], "answer": "C"})", "u:A a:C"},
                                      {R"({"messages": [@user(A), @assistant(B)]})", "u:A a:B"},
                                      {R"({"prompt": "A"})", "u:A a:"},
                                      {R"({"prompt": [@user(A), @assistant(B)]})", ""}}) {
    EXPECT_EQ(outline_of(chat_in(json, /*reads_prompts=*/true).messages), outline) << json;
  }
}

TEST(ChatRecords, AChatWithANullMessageIsSkipped) {
  for (const char* json : {R"({"messages": [{"role": "user", "content": null}, @assistant(B)]})",
                           R"({"conversations": [{"from": "human", "value": null}, {"from": "gpt", "value": "B"}]})"}) {
    EXPECT_EQ(chat_in(json).defect, "the text of a message is null") << json;
  }
}

TEST(ChatRecords, AMissingResponseIsSkippedUnlessItIsContext) {
  const auto pair_defect_in = [](const std::string& json) {
    return read_pair(ParsedJson(with_messages(json)).top(), pair_columns({}), ReadOptions()).defect;
  };
  for (const char* fields : {R"("content": null)", R"("name": "Ann")", R"("content": "")", R"("content": " ")",
                             R"("reasoning_content": "Hm.")", R"("content": "<think>Hm.</think>")"}) {
    SCOPED_TRACE(fields);
    const std::string none = fmt::format(R"(@user(A), {{"role": "assistant", {}}})", fields);
    const std::string last = fmt::format(R"({{"messages": [{}]}})", none);
    for (const std::string& defect :
         {chat_in(last).defect, pair_defect_in(fmt::format(R"({{"chosen": [{}], "rejected": [@user(A), @assistant(B)]}})", none)),
          pair_defect_in(fmt::format(R"({{"chosen": [@user(A), @assistant(B)], "rejected": [{}]}})", none))}) {
      EXPECT_EQ(defect, "a response is empty");
    }
    EXPECT_EQ(chat_in(last, /*reads_prompts=*/true).messages.size(), 2U);
    EXPECT_TRUE(is_masked(chat_in(fmt::format(R"({{"messages": [{}, @user(B), @assistant(C)]}})", none)).messages.at(1)));
    EXPECT_EQ(chat_in(fmt::format(R"({{"prompt": [{}, @user(B)], "completion": "C"}})", none)).messages.size(), 4U);
    EXPECT_EQ(pair_defect_in(fmt::format(R"({{"prompt": [{}, @user(B)], "chosen": "C", "rejected": "D"}})", none)), "");
  }
}

TEST(ChatRecords, PythonParametersBecomeASchema) {
  const ChatRecord chat = chat_in(R"({"query": "A", "answer": "B", "tools": [{"name": "f", "parameters":
      {"a": {"type": "List[int]"}, "b": {"type": "str, optional"}, "c": {"type": "float", "default": 0}}}]})");
  EXPECT_EQ(jinja::to_json(chat.tools, {}),
            R"([{"type": "function", "function": {"name": "f", "parameters": {"type": "object", "properties": {)"
            R"("a": {"type": "array", "items": {"type": "integer"}}, "b": {"type": "string"}, )"
            R"("c": {"type": "number", "default": 0}}, "required": ["a"]}}}])");
}

TEST(ChatRecords, GlaiveAndGeminiHaveOpenAiTools) {
  const std::string tools =
      R"([{"type": "function", "function": {"name": "f"}}, {"type": "function", "function": {"name": "g"}}])";
  const ChatRecord glaive =
      chat_in(R"({"system": "SYSTEM: S -\n{\"name\": \"f\"}\n{\"name\": \"g\"}", "chat": "USER: A\nASSISTANT: B <functioncall> )"
              R"({\"name\": \"f\", \"arguments\": '{\"x\": \"it\\'s\"}'} <|endoftext|>\nFUNCTION RESPONSE: C\nASSISTANT: D"})");
  EXPECT_EQ(outline_of(glaive.messages), R"(s:S u:A a:Bf{"x": "it's"} t:C a:D)");
  EXPECT_EQ(jinja::to_json(glaive.tools, {}), tools);
  const ChatRecord gemini =
      chat_in(R"({"contents": [{"parts": ["A"]}], "tools": [{"functionDeclarations": [{"name": "f"}, {"name": "g"}]}]})");
  EXPECT_EQ(jinja::to_json(gemini.tools, {}), tools);
}

TEST(ChatRecords, ToolsThatTheSystemPromptDefinesAreNotRepeated) {
  for (const auto& [system, has_tools] : {std::pair{"<tools>f g</tools>", false}, {"<tools>f</tools>", true}, {"f g", true}}) {
    const std::string functions = R"([{"name": "f", "parameters": {}}, {"name": "g"}])";
    const std::string json = fmt::format(R"({{"messages": [@system({}), @user(A)], "functions": {}}})", system, functions);
    EXPECT_EQ(chat_in(json).tools.truth(), has_tools) << system;
  }
}

TEST(PairRecords, BothResponsesFollowThePrompt) {
  for (const auto& [json, prompt] : {
           std::pair{R"({"instruction": "A", "chosen_response": "Y", "rejected_response": "N"})", "u:A"},
           {R"({"system": "S", "history": [["A", "B"]], "prompt": "C", "chosen": "Y", "rejected": "N"})", "s:S u:A a:B u:C"},
           {R"({"system": "S", "prompt": [@system(T), @user(A)], "chosen": "Y", "rejected": "N"})", "s:T u:A"},
           {R"({"prompt": "B", "chosen": [@user(A), @assistant(Y)], "rejected": [@user(A), @assistant(N)]})", "u:A"},
           {R"({"messages": [@user(A), @assistant(N)], "chosen": "Y", "rejected": "N"})", "u:A"},
           {R"({"messages": [@user(A), @assistant(B)], "chosen": "Y", "rejected": "N"})", "u:A a:B"},
       }) {
    const ParsedJson record(with_messages(json));
    const PairRecord pair = read_pair(record.top(), pair_columns({}));
    EXPECT_EQ(outline_of(pair.chats[0]), std::string(prompt) + " a:Y") << json;
    EXPECT_EQ(outline_of(pair.chats[1]), std::string(prompt) + " a:N") << json;
  }
}

TEST_F(UserData, PairsOfTextsAreScoredAfterTheirPrompt) {
  const std::string pair = R"({"prompt": "A", "input": "B", "chosen": "xy", "rejected": "xz"})";
  format_ = "preference_text";
  EXPECT_EQ(read(R"({"chosen": "It is hot", "rejected": "It is cold"})"), " hot| cold|");
  EXPECT_EQ(read(pair), "xy|xz|");
  options_.train_on = TrainOn::kAll;
  EXPECT_EQ(read(pair), "A\n\nBxy|A\n\nBxz|");
}

TEST_F(UserData, ARecordWinsOverTheDefaultSystemPromptAndTools) {
  options_.chat_template = folder_.write(
      "t.jinja",
      "{{ tone }}{% for t in tools or [] %}{{ t.name }}{% endfor %}{% for m in messages %}{{ m.content }};{% endfor %}");
  options_.system_prompt = "S";
  options_.tools = R"([{"name": "f"}])";
  options_.chat_template_kwargs = R"({"tone": "~"})";
  read(R"({"prompt": "A", "response": "B"})");
  EXPECT_EQ(text_, "~fS;A;B;");
  read(R"({"prompt": "A", "response": "B", "system": "T", "tools": [{"name": "g"}]})");
  EXPECT_EQ(text_, "~gT;A;B;");
  format_ = "preference";
  read(R"({"prompt": "A", "chosen": "Y", "rejected": "N", "tools": [{"name": "g"}]})");
  EXPECT_EQ(text_, "~gS;A;Y;~gS;A;N;");
}

TEST_F(UserData, ThinkingDecidesWhetherAThoughtIsTrained) {
  const std::string record = R"({"prompt": "A", "response": "<think>\nB\n</think>\n\nC"})";
  use_template("qwen3");
  options_.thinking = "true";
  EXPECT_EQ(read(record), "<think>\nB\n</think>\n\nC<|im_end|>\n|");
  options_.thinking = "false";
  EXPECT_EQ(read(record), "C<|im_end|>\n|");
  expect_has(text_, "assistant\n<think>\n\n</think>\n\nC");
  expect_has(log_, "reasoning traces are left out");
}

TEST_F(UserData, AMaskedResponseIsNeverMergedWithATrainedOne) {
  use_template("gemma3");
  EXPECT_SAYS(
      read(with_messages(R"({"messages": [@user(A), @assistant(B), {"role": "assistant", "content": "C", "weight": 0}]})")),
      "must alternate");
}

TEST(FormatDescription, ChangesWithEachChatSetting) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  const std::string source = folder.write("t.jinja", "{{ tone }}{% for m in messages %}{{ m.content }}{% endfor %}");
  std::set<std::string> descriptions;
  for (FormatOptions options : std::initializer_list<FormatOptions>{{},
                                                                    {.train_on = TrainOn::kLast},
                                                                    {.column_map = {"prompt=q"}},
                                                                    {.chat_date = "2025-01-01"},
                                                                    {.thinking = "true"},
                                                                    {.thinking = "false"},
                                                                    {.system_prompt = "S"},
                                                                    {.chat_template_kwargs = R"({"tone": 1})"},
                                                                    {.chat_template_kwargs = R"({"tone": 2})"},
                                                                    {.tools = R"([{"name": "f"}])"}}) {
    options.name = "chat";
    options.chat_template = source;
    const std::string description = build_sample_format(options, *tokenizer, folder / "bytes")->description();
    EXPECT_TRUE(descriptions.insert(description).second) << description;
  }
}

}  // namespace
}  // namespace rhea::test
