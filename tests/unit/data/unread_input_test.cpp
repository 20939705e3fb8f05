// A record is understood, skipped and counted, or rejected; and ordinary data is understood.
#include "tests/unit/data/user_data.h"

#include "rhea/chat/messages.h"
#include "rhea/chat/normalize/message_fields.h"
#include "rhea/config/spec/table_spec.h"
#include "rhea/core/json_string.h"
#include "rhea/data/sample_formats/chat_record.h"
#include "rhea/data/table/response_lines.h"
#include "rhea/hub/bodies/members.h"
#include "rhea/hub/bodies/python_literal.h"
#include "rhea/tokenizers/text/pattern.h"

#include <random>

namespace rhea {
namespace {

// The bodies are written as Python prints them. Each asks "Rope?", or answers "Yes.".
constexpr auto kLoggedRequests = std::to_array<std::string_view>(
    {"{'model': 'm', 'messages': [{'role': 'user', 'content': 'Rope?'}]}", "{'model': 'm', 'input': 'Rope?'}",
     "{'model': 'm', 'prompt': 'Rope?', 'stream': False}", "{'contents': [{'role': 'user', 'parts': [{'text': 'Rope?'}]}]}",
     "{'version': 'v1', 'max_tokens': 9, 'messages': [{'role': 'user', 'content': [{'text': 'Rope?'}]}]}"});
constexpr auto kLoggedReplies = std::to_array<std::string_view>(
    {"{'choices': [{'message': {'role': 'assistant', 'content': 'Yes.', 'refusal': None}, 'finish_reason': 'stop'}]}",
     "{'role': 'assistant', 'content': 'Yes.'}",
     "{'type': 'message', 'role': 'assistant', 'content': [{'type': 'text', 'text': 'Yes.'}], 'stop_reason': 'end_turn'}",
     "{'object': 'response', 'status': 'completed', 'output': [{'role': 'assistant', 'content': [{'text': 'Yes.'}]}]}",
     "{'candidates': [{'content': {'role': 'model', 'parts': [{'text': 'Yes.'}]}, 'finishReason': 'STOP'}]}",
     "{'model': 'm', 'response': 'Yes.', 'done': True}"});
constexpr auto kLoggedErrors = std::to_array<std::string_view>(
    {"{'error': {'message': 'Rate limit reached', 'code': 'slow_down'}}", "[{'error': {'code': 503, 'message': 'Later'}}]",
     "{'type': 'error', 'error': {'type': 'overloaded_error', 'message': 'Busy'}}"});

struct RecordLayout {
  std::string format;
  std::string record;  // REQUEST and REPLY stand for bodies, and TEXT for the response
};

const std::vector<RecordLayout> kRecordLayouts = {
    {"chat", "{'request': REQUEST, 'response': REPLY}"},
    {"chat", "{'input': REQUEST, 'output': REPLY}"},
    {"chat", "{'request': REQUEST, 'response': TEXT}"},
    {"chat", "{'prompt': 'Rope?', 'response': REPLY}"},
    {"chat", "{'messages': [{'role': 'user', 'content': 'Rope?'}], 'response': REPLY}"},
    {"chat", "{'messages': [{'role': 'user', 'content': 'Rope?'}, {'role': 'assistant', 'content': TEXT}]}"},
    {"chat", "{'conversations': [{'from': 'human', 'value': 'Rope?'}, {'from': 'gpt', 'value': TEXT}]}"},
    {"chat", "{'contents': [{'role': 'user', 'parts': ['Rope?']}, {'role': 'model', 'parts': [TEXT]}]}"},
    {"chat", "{'instruction': 'Rope?', 'output': TEXT}"},
    {"instruct", "{'instruction': 'Rope?', 'output': TEXT}"},
    {"prompt", "{'prompt': REQUEST, 'answer': REPLY}"},
    {"preference", "{'prompt': REQUEST, 'chosen': REPLY, 'rejected': 'No.'}"},
    {"preference_text", "{'prompt': 'Rope?', 'chosen': TEXT, 'rejected': 'No.'}"},
    {"table", "{'question': 'Rope?', 'answer': TEXT}"}};

std::string json_of_python(std::string_view literal) {
  return python_literal_as_json(literal).value();
}

enum class RecordChange : std::uint8_t { kAddedKey, kPrinted, kOtherCase, kWrapper, kCut, kError, kCount };

class ChangedRecord {
 public:
  explicit ChangedRecord(unsigned seed)
      : random_(seed), layout_(pick(kRecordLayouts)), request_(pick(kLoggedRequests)), reply_(pick(kLoggedReplies)) {}

  [[nodiscard]] const std::string& format() const { return layout_.format; }

  [[nodiscard]] bool is_logged_call() const {
    return layout_.format == "chat" && layout_.record.find("REQUEST") != std::string::npos;
  }

  [[nodiscard]] std::string line() const {
    std::string record = layout_.record;
    replace_all(record, "REQUEST", request_);
    replace_all(record, "REPLY", reply_);
    replace_all(record, "TEXT", text_);
    return json_of_python(record) + "\n";
  }

  void apply(RecordChange change) {
    std::string& body = random_() % 2 == 0 ? request_ : reply_;
    std::string& any = random_() % 3 == 0 ? layout_.record : body;
    switch (change) {
      case RecordChange::kAddedKey:
        any.insert(pick(places_of(any, "{")) + 1,
                   fmt::format("'k{}': {}, ", random_(), pick(std::array{"1", "'x'", "{'a': []}"})));
        break;
      case RecordChange::kPrinted: body = json_string(random_() % 2 == 0 ? body : json_of_python(body)); break;
      case RecordChange::kOtherCase: any[any.rfind('\'', pick(places_of(any, "':")) - 1) + 1] -= 'a' - 'A'; break;
      case RecordChange::kWrapper: any = fmt::format("{{'ms': 5, 'k{}': {}}}", random_(), any); break;
      case RecordChange::kCut: body = json_string(body.substr(0, 1 + (random_() % (body.size() - 1)))); break;
      default:
        reply_ = pick(kLoggedErrors);
        text_ = reply_.ends_with('}') || reply_.ends_with(']') ? json_string(json_of_python(reply_)) : reply_;
    }
  }

 private:
  template <class Items>
  typename Items::value_type pick(const Items& items) {
    return items.at(random_() % items.size());
  }

  static std::vector<std::size_t> places_of(const std::string& text, std::string_view piece) {
    std::vector<std::size_t> places;
    for (std::size_t at = text.find(piece); at != std::string::npos; at = text.find(piece, at + 1)) {
      places.push_back(at);
    }
    return places;
  }

  std::mt19937 random_;
  RecordLayout layout_;
  std::string request_;
  std::string reply_;
  std::string text_ = "'Yes.'";
};

class UnreadInput : public test::UserData {
 protected:
  void use_format(const std::string& format) {
    format_ = format;
    const TableSpec table{.inputs = {"question"}, .outputs = {{.name = "answer"}}};
    options_.prompt_template = format == "table" ? table_spec_json(table) : "alpaca";
  }

  std::string tokens_of(const std::string& lines) {
    const std::string targets = read(lines);
    return targets + text_;
  }

  static ChatRecord chat_of(std::string_view literal, const ReadOptions& rules = {}) {
    JsonParser parser;
    return ChatRecordReader({}, /*reads_prompts=*/false, rules).read(parse_structure(literal, parser).value());
  }
};

TEST_F(UnreadInput, AChangedRecordGivesTheCleanTokensASkipOrAnError) {
  const char* is_long = std::getenv("RHEA_LONG");
  const unsigned seeds = is_long != nullptr && std::string_view(is_long) == "1" ? 6000 : 360;
  for (unsigned seed = 0; seed < seeds; ++seed) {
    ChangedRecord record(seed);
    use_format(record.format());
    const std::string clean = record.line();
    const std::string others = fmt::format("{0}{0}{0}", clean);
    const std::string all = tokens_of(others + clean);
    ASSERT_EQ(all.find('{'), std::string::npos) << clean;
    const auto change = static_cast<RecordChange>(seed % static_cast<unsigned>(RecordChange::kCount));
    if (change == RecordChange::kError && !record.is_logged_call()) {
      continue;  // elsewhere, an error may be the answer
    }
    record.apply(change);
    SCOPED_TRACE(fmt::format("seed {}: {}", seed, record.line()));
    try {
      if (const std::string tokens = tokens_of(others + record.line()); tokens != all) {
        EXPECT_GT(change, RecordChange::kPrinted);
        EXPECT_THAT_SAYS(log_, "1 of 4 examples: skipped");
        EXPECT_EQ(tokens, tokens_of(others));
      }
    } catch (const Error& error) {
      EXPECT_GT(change, RecordChange::kPrinted) << error.what();
      EXPECT_THAT_SAYS(error.what(), "data.jsonl:4");
    }
  }
}

TEST_F(UnreadInput, OrdinaryTasksTrainAsTheyAre) {
  for (const auto& [prompt, response] : std::initializer_list<std::pair<std::string, std::string>>{
           {"When?", R"({"error": "no date found"})"},
           {"GET /users/7", R"({"error": {"code": 404, "message": "No such user"}})"},
           {"500 upstream timeout", R"({"status": 500, "error": "timeout", "message": "upstream timeout"})"},
           {"A quiz", R"({"question": "Why?", "choices": [{"text": "So", "index": 0}], "answer": 0})"},
           {"Who?", R"({"candidates": [{"name": "Ann", "role": "assistant"}], "model": "A4", "usage": "daily"})"},
           {"By whom?", R"({"type": "ai", "content": "an essay"})"},
           {"Why stopped?", R"({"stop_reason": "speeding", "text": "Too fast", "done": true})"},
           {"The best turn?", R"({"score": 3, "best": {"role": "assistant", "content": "Hi"}})"},
           {"As rich text", R"([{"type": "text", "text": "Hi"}, {"type": "break"}])"},
           {"Write a request", R"({"model": "m", "messages": [{"role": "user", "content": "Hi"}]})"},
           {R"({"error": {"message": "Rate limit reached"}})", "rate limit"},
           {R"({"model": "Civic", "year": 2019, "input": "brakes"})", "{'team': 'cars'}"},
           {R"({"role": "user", "content": "Hi"} is rejected. Why?)", "TypeError: a list is expected"},
           {"Resize cat.png", R"({"tool": "resize", "image": "cat.png"})"},
           {"Which file has the logo?", "logo.png"},
           {"<video> does not play, nor does <audio>", "Use ![this](a.png)."},
           {"<video><source src=\"a.mp4\"></video>", "<html><title>50 videos</title></html>"}}) {
    for (const std::string format : {"chat", "prompt", "table"}) {
      use_format(format);
      const std::string record = fmt::format(R"({{"question": {}, "answer": {}}})", json_string(prompt), json_string(response));
      EXPECT_NO_THROW(EXPECT_THAT_SAYS(read(record), response)) << record;
      EXPECT_THAT_SAYS(text_, prompt);
    }
  }
}

TEST_F(UnreadInput, ARecordThatNeedsMediaIsSkipped) {
  for (const std::string_view fields :
       {R"('prompt': '<image>\nWhich knot?', 'imagePaths': ['my knots/a.JPG'])",
        "'prompt': 'Is <|audio_1|> a gull?', 'clip': {'path': 'a.wav'}", "'prompt': 'data:image/png;base64,AAAA'",
        "'messages': [{'role': 'user', 'content': 'Which?', 'images': ['AAAA']}]"}) {
    const std::string record = fmt::format("{{{}, 'response': 'Yes.'}}", fields);
    EXPECT_THAT_SAYS(chat_of(record).defect, "the model would not see");
    EXPECT_EQ(chat_of(record, {.checks_media = false}).messages.size(), 2) << record;
  }
  EXPECT_EQ(chat_of("{'prompt': 'Rope?', 'response': 'Yes.', 'image': 'rope.png'}").defect, "");
}

TEST_F(UnreadInput, AListInARequestHoldsContentParts) {
  const ChatRecord chat =
      chat_of("{'request': {'messages': [{'role': 'user', 'content': [{'text': 'A', 'k': 1}]}]}, 'response': 'B'}");
  EXPECT_EQ(content_text(chat.messages.at(0)), "A");
}

TEST_F(UnreadInput, AnUnusableCallIsSkipped) {
  for (std::string record :
       {"{'request': REQUEST, 'error': 'Lost'}", "{'request': REQUEST, 'response': 'Later', 'status': 503}",
        "{'request': REQUEST, 'response': 'Ye', 'finish_reason': 'length'}", "{'request': None, 'response': REPLY}",
        "{'request': REQUEST, 'response': {'choices': [{'message': {'role': 'assistant', 'content': None}}]}}",
        "{'request': {'model': 'm', 'input': 'And?', 'conversation': 'c'}, 'response': REPLY}",
        "{'request': {'model': 'm', 'prompt': {'id': 'p'}}, 'response': REPLY}",
        "{'messages': [{'role': 'user', 'content': [{'type': 'image_url'}]}], 'response': REPLY}"}) {
    replace_all(record, "REQUEST", kLoggedRequests.front());
    replace_all(record, "REPLY", kLoggedReplies.front());
    EXPECT_THAT_SAYS(chat_of(record).defect, "the logged");
  }
}

TEST_F(UnreadInput, BatchFilesAreJoinedByTheirIds) {
  const auto request = [](char id) {
    return json_of_python(fmt::format("{{'custom_id': '{0}', 'body': {{'model': 'm', 'input': '{0}?'}}}}\n", id));
  };
  const auto result = [](char id) {
    return json_of_python(
        fmt::format("{{'custom_id': '{0}', 'response': {{'body': {{'text': '{0}!', 'finish_reason': 'stop'}}}}}}\n", id));
  };
  const auto exchanges = [this] {
    std::string all;
    visit_chats(find_sources({.paths = {folder_ / "batch"}}), {}, "chat", ReadOptions(), [&all](const ChatRecord& chat) {
      all += content_text(chat.messages.front()) + content_text(chat.messages.back());
      return true;
    });
    return all;
  };
  folder_.write("batch/errors.jsonl", R"({"custom_id": "a", "response": null, "error": {"message": "Expired"}})");
  folder_.write("batch/got.jsonl", result('c') + result('d') + result('a'));
  folder_.write("batch/sent.jsonl", request('a') + request('b') + request('c'));
  EXPECT_EQ(exchanges(), "a?a!c?c!");
  folder_.write("batch/more.jsonl", result('a'));
  EXPECT_SAYS(exchanges(), "stands for two calls");
  EXPECT_SAYS(read(request('a')), "Name both files");
  EXPECT_SAYS(read(result('a')), "Name both files");
}

TEST_F(UnreadInput, TitlesOfNotesAreNoSplits) {
  for (const char* name : {"notes/staff-training.md", "notes/yearly-evaluation.md", "notes/holidays.md", "set/wiki-training.txt",
                           "set/wiki-evaluation.txt"}) {
    folder_.write(name, "Text.");
  }
  EXPECT_EQ(find_sources({.paths = {folder_ / "notes"}}).size(), 3);
  EXPECT_EQ(find_sources({.paths = {folder_ / "set"}}).size(), 1);
}

TEST_F(UnreadInput, FencedJsonBecomesLinesToo) {
  const TableSpec table{.inputs = {"q"}, .outputs = {{.name = "a"}, {.name = "b"}}};
  const ChatLines lines{.table = std::make_shared<TableSpec>(parse_table_spec(table_spec_json(table)))};
  std::vector messages = {make_message("assistant", "```json\n{\"a\": \"x\", \"b\": \"y\"}\n```\n")};
  lines.rewrite_response(messages);
  EXPECT_THAT_SAYS(content_text(messages.back()), "a: x\nb: y");
}

}  // namespace
}  // namespace rhea
