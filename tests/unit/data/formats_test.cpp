// From rows of prompts, chats and pairs to documents with the tokens marked that are trained on.
#include "rhea/data/sample_formats/sample_format.h"

#include "rhea/data/sample_formats/build_format.h"
#include "rhea/data/token_files/token_cache.h"
#include "rhea/tokenizers/training/train_bpe.h"
#include "tests/unit/data/fixtures.h"

namespace rhea {
namespace {

using test::Folder;

// A tokenizer of single bytes beside a chat template: "[U]question\n[A]answer.\n".
class FormatsTest : public ::testing::Test {
 protected:
  FormatsTest() {
    const auto no_text = [](std::string&) { return false; };
    folder_.write("model/tokenizer.json", train_bpe(no_text, {.vocab_size = 258}));
    folder_.write("model/chat_template.jinja",
                  "{% for m in messages %}[{{ m.role[0] | upper }}]{{ m.content }}"
                  "{% if m.tool_calls %}call {{ m.tool_calls[0].function.name }}{{ m.tool_calls[0].function.arguments | tojson "
                  "}}{% endif %}"
                  "{{ '.\\n' }}{% endfor %}{% if tools %}({{ tools | length }} tools){% endif %}"
                  "{% if add_generation_prompt %}[A]{% endif %}");
    tokenizer_ = load_tokenizer(folder_ / "model");
  }

  // The documents that the rows become: what is trained on stands between < and >.
  std::vector<std::string> documents_of(const std::string& rows, const FormatOptions& options) {
    SourceOptions sources;
    sources.paths = {folder_.write("rows.jsonl", rows)};
    sources.format = build_sample_format(options, *tokenizer_, folder_ / "model");
    const auto corpus = open_corpus(sources, *tokenizer_, folder_ / "cache");
    std::vector<std::string> documents;
    for (std::int64_t i = 0; i < corpus->num_documents(); ++i) {
      documents.push_back(marked(*corpus, i));
    }
    return documents;
  }

  std::string marked(const TokenCorpus& corpus, std::int64_t document) const {
    std::vector<std::int64_t> ids(corpus.length(document));
    corpus.tokens(document).copy(0, ids);
    std::string text;
    bool inside = false;
    for (std::size_t i = 0; i <= ids.size(); ++i) {
      const bool is_target = i < ids.size() && corpus.targets(document)[static_cast<std::int64_t>(i)];
      if (is_target != inside) {
        text += is_target ? "<" : ">";
        inside = is_target;
      }
      if (i < ids.size()) {
        const auto id = static_cast<std::int32_t>(ids[i]);
        text += tokenizer_->decode({&id, 1});
      }
    }
    return text;
  }

  std::string message_of(const std::string& row, const FormatOptions& options) {
    // The good row first: messages count the lines.
    return test::message_of([&] { documents_of(good_row(options.name) + "\n" + row + "\n", options); });
  }

  static std::string good_row(const std::string& format) {
    return format == "instruct" ? R"({"instruction":"a","output":"b"})"
           : format == "chat"   ? R"({"messages":[{"role":"user","content":"a"},{"role":"assistant","content":"b"}]})"
                                : R"({"prompt":"a","chosen":"b","rejected":"c"})";
  }

  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_;
};

using Texts = std::vector<std::string>;
const FormatOptions kChat{.name = "chat"};
const FormatOptions kPreference{.name = "preference"};

TEST_F(FormatsTest, InstructTrainsOnTheAnswer) {
  const std::string rows = R"({"question":"1 + 1?","answer":"2","source":7})"
                           "\n"
                           R"({"question":"caf\u00e9?","answer":"\u00e9t\u00e9"})"
                           "\n";
  FormatOptions options{.name = "instruct", .prompt_template = "Q: {{ question }}\nA: ", .column_map = {"output=answer"}};
  EXPECT_EQ(documents_of(rows, options), (Texts{"Q: 1 + 1?\nA:< 2>", "Q: caf\u00e9?\nA:< \u00e9t\u00e9>"}));
  options.train_on = TrainOn::kLast;
  EXPECT_EQ(documents_of(rows, options).front(), "Q: 1 + 1?\nA:< 2>");
  options.train_on = TrainOn::kAll;
  EXPECT_EQ(documents_of(rows, options).front(), "<Q: 1 + 1?\nA: 2>");
  options.prompt_template = "{{ question }}\n";
  EXPECT_EQ(documents_of(rows, options).front(), "<1 + 1?\n2>") << "the last line end of a prompt is kept";
  folder_.write("prompt.jinja", "{% if output == '2' %}two: {% else %}other: {% endif %}");
  options.prompt_template = (folder_ / "prompt.jinja").string() + "";
  EXPECT_SAYS(documents_of(rows, options), "expected alpaca, a .jinja file, or a text with fields in it");
  folder_.write("prompt.jinja", "{% if output == '2' %}two {{ source }}: {% else %}other: {% endif %}");
  options.train_on = TrainOn::kAssistant;
  EXPECT_EQ(documents_of(rows, options), (Texts{"two 7:< 2>", "other:< \u00e9t\u00e9>"})) << "mapped names count in templates";
}

TEST_F(FormatsTest, AlpacaIsTheDefaultPrompt) {
  const std::string rows = R"({"instruction":"Add.","input":"1 2","output":"3"})"
                           "\n"
                           R"({"instruction":"Hi.","input":"","output":"Yes?"})"
                           "\n";
  const Texts documents = documents_of(rows, {.name = "instruct"});
  EXPECT_EQ(documents[0],
            "Below is an instruction that describes a task, paired with an input that provides further context. Write a response "
            "that appropriately completes the request.\n\n### Instruction:\nAdd.\n\n### Input:\n1 2\n\n### Response:\n<3>");
  EXPECT_EQ(documents[1],
            "Below is an instruction that describes a task. Write a response that appropriately completes the request.\n\n"
            "### Instruction:\nHi.\n\n### Response:\n<Yes?>");
}

TEST_F(FormatsTest, ChatsTrainOnWhatTheAssistantSays) {
  const std::string row =
      R"({"messages":[{"role":"system","content":"Be."},{"role":"user","content":"Hi"},{"role":"assistant","content":"Yes"},)"
      R"({"role":"user","content":"And?"},{"role":"assistant","content":"No"}]})"
      "\n";
  FormatOptions options = kChat;
  EXPECT_EQ(documents_of(row, options), Texts{"[S]Be..\n[U]Hi.\n[A]<Yes.\n>[U]And?.\n[A]<No.\n>"});
  options.train_on = TrainOn::kLast;
  EXPECT_EQ(documents_of(row, options), Texts{"[S]Be..\n[U]Hi.\n[A]Yes.\n[U]And?.\n[A]<No.\n>"});
  options.train_on = TrainOn::kAll;
  EXPECT_EQ(documents_of(row, options), Texts{"<[S]Be..\n[U]Hi.\n[A]Yes.\n[U]And?.\n[A]No.\n>"});
}

TEST_F(FormatsTest, TemplatesWithMarksSayThemselvesWhatIsTrainedOn) {
  folder_.write("marked.jinja",
                "{% for m in messages %}{% if m.role == 'assistant' %}A {% generation %}{{ m.content }}{% endgeneration %}."
                "{% else %}U {{ m.content }} {{ strftime_now('%d %B %Y') }}.{% endif %}{% endfor %}");
  const std::string row = good_row("chat") + "\n";
  FormatOptions options{.name = "chat", .chat_template = folder_ / "marked.jinja"};
  EXPECT_EQ(documents_of(row, options), Texts{"U a 26 July 2024.A <b>."});
  options.chat_date = "2031-02-28";
  EXPECT_EQ(documents_of(row, options), Texts{"U a 28 February 2031.A <b>."});
}

TEST_F(FormatsTest, TheLastTurnHasAllOfItsMarks) {
  folder_.write(
      "model/chat_template.jinja",
      "{% for m in messages %}{% generation %}{{ m.content if m.role == 'assistant' }}{% endgeneration %}/"
      "{% if m.role == 'assistant' %}{% generation %}!{% endgeneration %}{% else %}{{ m.content }}{% endif %}{% endfor %}");
  const std::string row = R"({"messages":[{"role":"user","content":"a"},{"role":"assistant","content":"b"},)"
                          R"({"role":"user","content":"c"},{"role":"assistant","content":"d"}]})";
  EXPECT_EQ(documents_of(row, kChat), Texts{"/a<b>/<!>/c<d>/<!>"});
  EXPECT_EQ(documents_of(row, {.name = "chat", .train_on = TrainOn::kLast}), Texts{"/ab/!/c<d>/<!>"});
}

TEST_F(FormatsTest, ShareGptChatsAreTheSameChats) {
  const std::string row =
      R"({"system":"Be.","tools":"[{\"name\":\"clock\"}]","conversations":[{"from":"human","value":"Time?"},)"
      R"({"from":"function_call","value":"{\"name\":\"clock\",\"arguments\":{\"x\":5}}"},{"from":"observation","value":"noon"},)"
      R"({"from":"gpt","value":"Noon"}]})"
      "\n";
  EXPECT_EQ(documents_of(row, {.name = "chat", .train_on = TrainOn::kAll}),
            Texts{"<[S]Be..\n[U]Time?.\n[A]call clock{\"x\": 5}.\n[T]noon.\n[A]Noon.\n(1 tools)>"});
}

TEST_F(FormatsTest, RowsWithoutATargetAreLeftOutAndCounted) {
  ::testing::internal::CaptureStderr();
  const std::string only_user = R"({"messages":[{"role":"user","content":"a"}]})"
                                "\n";
  EXPECT_EQ(documents_of(only_user + good_row("chat") + "\n" + only_user, kChat), Texts{"[U]a.\n[A]<b.\n>"});
  const std::string warning = ::testing::internal::GetCapturedStderr();
  EXPECT_THAT_SAYS(warning, "2 records are left out: they have nothing to train on. One of them is " +
                                (folder_ / "rows.jsonl").string() + ":");
}

TEST_F(FormatsTest, AMissingOutputIsLeftOutAndCounted) {
  const std::string rows = R"({"instruction":"a","output":""})"
                           "\n"
                           R"({"instruction":"a","output":null})"
                           "\n";
  for (const TrainOn train_on : {TrainOn::kAssistant, TrainOn::kAll}) {
    ::testing::internal::CaptureStderr();
    EXPECT_EQ(documents_of(rows + good_row("instruct") + "\n", {.name = "instruct", .train_on = train_on}).size(), 1U);
    const std::string warning = ::testing::internal::GetCapturedStderr();
    EXPECT_THAT_SAYS(warning, "2 records are left out: they have nothing to train on");
  }
}

TEST_F(FormatsTest, ADataSetOfWhichNothingIsLeftSaysWhy) {
  const std::string row = R"({"messages":[{"role":"user","content":"a"},{"role":"assistant","content":"b","weight":0}]})"
                          "\n";
  for (int time = 0; time < 2; ++time) {  // no empty cache stands in the way of the reason
    EXPECT_SAYS(documents_of(row + row, kChat),
                "there is nothing to train on: 2 records are left out: they have nothing to train on. One of them is " +
                    (folder_ / "rows.jsonl").string() + ":1");
  }
}

TEST_F(FormatsTest, ACellOfACsvFileMayHoldTheChat) {
  const auto write = [&](const std::string& cell) {
    SourceOptions sources;
    sources.paths = {folder_.write("rows.csv", "messages\n\"" + cell + "\"\n")};
    sources.format = build_sample_format(kChat, *tokenizer_, folder_ / "model");
    return marked(*open_corpus(sources, *tokenizer_, folder_ / "cache"), 0);
  };
  EXPECT_EQ(write(R"( [{""role"":""user"",""content"":""a""},{""role"":""assistant"",""content"":""b""}])"), "[U]a.\n[A]<b.\n>");
  const std::string place = (folder_ / "rows.csv").string() + ":2: messages: ";
  EXPECT_SAYS(write("[{'role': user}]"), place + "the string is not valid JSON: ");
  EXPECT_SAYS(write("Hello"), place + "expected an array");
  EXPECT_SAYS(write(R"([{""role"":7}])"), "rows.csv:2: messages[0].role: expected a string");
}

TEST_F(FormatsTest, PreferencesAreTwoDocumentsARow) {
  const Texts expected = {"[U]a.\n[A]<b.\n>", "[U]a.\n[A]<c.\n>"};
  const std::string user = R"({"role":"user","content":"a"})", b = R"({"role":"assistant","content":"b"})",
                    c = R"({"role":"assistant","content":"c"})";
  for (const std::string& row : {
           good_row("preference"),
           R"({"prompt":[)" + user + R"(],"chosen":[)" + b + R"(],"rejected":[)" + c + "]}",
           R"({"prompt":"a","chosen":[)" + user + "," + b + R"(],"rejected":[)" + user + "," + c + "]}",
           std::string(R"({"conversations":[{"from":"human","value":"a"}],"chosen":{"from":"gpt","value":"b"},)"
                       R"("rejected":{"from":"gpt","value":"c"}})"),
       }) {
    EXPECT_EQ(documents_of(row + "\n", kPreference), expected) << row;
  }
}

TEST_F(FormatsTest, PreferencesHaveTheColumnsOfChats) {
  EXPECT_EQ(documents_of(R"({"system":"s","question":"a","input":"i","history":[["h","k"]],"chosen":4,"rejected":"c"})",
                         {.name = "preference", .train_on = TrainOn::kLast}),
            (Texts{"[S]s.\n[U]h.\n[A]k.\n[U]a\n\ni.\n[A]<4.\n>", "[S]s.\n[U]h.\n[A]k.\n[U]a\n\ni.\n[A]<c.\n>"}));
  EXPECT_EQ(documents_of(R"({"input":"a","chosen":"[{\"role\":\"assistant\",\"content\":\"b\"}]","rejected":"c"})", kPreference),
            (Texts{"[U]a.\n[A]<b.\n>", "[U]a.\n[A]<c.\n>"}));
}

TEST_F(FormatsTest, APromptBesideWholeChatsIsUnused) {
  ::testing::internal::CaptureStderr();
  documents_of(R"({"prompt":"x","chosen":[{"role":"user","content":"a"},{"role":"assistant","content":"b"}],)"
               R"("rejected":[{"role":"user","content":"z"},{"role":"assistant","content":"c"}]})",
               kPreference);
  const std::string warning = ::testing::internal::GetCapturedStderr();
  EXPECT_THAT_SAYS(warning, "does not see: \"prompt\"");
}

TEST_F(FormatsTest, ThePromptsReferenceIsTheAnswerColumn) {
  const std::string user = R"({"role":"user","content":"a"})", response = R"({"role":"assistant","content":"long"})";
  for (const std::string& row :
       {std::string(R"({"problem":"a","solution":"long","answer":7})"), R"({"messages":[)" + user + R"(],"answer":"7"})",
        R"({"messages":[)" + user + "," + response + R"(],"answer":"7"})"}) {
    EXPECT_EQ(documents_of(row, {.name = "prompt"}), Texts{"[U]a.\n[A]<7.\n>"}) << row;
  }
  EXPECT_SAYS(documents_of(R"({"prompt":[)" + user + "," + response + R"(],"answer":"7"})", {.name = "prompt"}), "prefilled");
}

TEST_F(FormatsTest, WrongRowsAreNamedWithTheirPlace) {
  const std::string place = (folder_ / "rows.jsonl").string() + ":2: ";
  const FormatOptions instruct{.name = "instruct"};
  EXPECT_THAT_SAYS(message_of("{", kChat), place + "not valid JSON");
  EXPECT_THAT_SAYS(message_of("[]", kChat), place + "top level: expected an object");
  EXPECT_THAT_SAYS(message_of(R"({"a":1,"b":2})", kChat),
                   place + "found neither \"messages\" nor a prompt and a response among the fields \"a\", \"b\"");
  EXPECT_THAT_SAYS(message_of(R"({"messages":"Hi"})", kChat), place + "messages: expected an array");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[]})", kChat), place + "messages: the list has no messages");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"content":"Hi"}]})", kChat),
                   place + "messages[0]: expected an object with \"role\"");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"role":"user"}]})", kChat), place + "messages[0]: the message's text is missing");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"role":7,"content":"Hi"}]})", kChat),
                   place + "messages[0].role: expected a string");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"from":"nobody","value":"Hi"}]})", kChat),
                   place + "messages[0].from: \"nobody\" is not a known speaker");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"from":"function_call","value":"{"}]})", kChat), "the string is not valid JSON");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"role":"user","content":1e400}]})", kChat), place + "not valid JSON");
  EXPECT_THAT_SAYS(message_of(R"({"messages":[{"role":"user","content":18446744073709551615}]})", kChat),
                   place + "messages[0]: ");
  EXPECT_THAT_SAYS(message_of(R"({"instruction":"a"})", instruct),
                   place + "the record has no field \"output\"; it has \"instruction\"");
  EXPECT_THAT_SAYS(message_of(R"({"question":"a","output":"b"})", instruct),
                   place + "prompt template alpaca:13: \"instruction\" is undefined; the record has \"question\", \"output\"");
  EXPECT_THAT_SAYS(message_of(R"({"instruction":null,"output":"b"})", instruct), "\"instruction\" is undefined");
  EXPECT_THAT_SAYS(message_of("{}", {.name = "instruct", .prompt_template = "{{ instruction }}{{ messages }}"}),
                   "\"messages\" is undefined");
  EXPECT_THAT_SAYS(message_of(R"({"instruction":"a","output":3})", instruct), place + "output: expected a string");
  EXPECT_THAT_SAYS(message_of(R"({"prompt":"a","chosen":"b"})", kPreference), place + "the record has no field \"rejected\"");
  EXPECT_THAT_SAYS(message_of(R"({"chosen":"b","rejected":"c"})", kPreference),
                   place + "chosen: there is no prompt before this answer");
}

TEST_F(FormatsTest, ATemplateThatCannotTellTheTurnsIsRefused) {
  folder_.write("model/chat_template.jinja", "{{ messages | length }}{% for m in messages %}{{ m.content }}{% endfor %}");
  EXPECT_THAT_SAYS(message_of(good_row("chat"), kChat),
                   "renders the first messages differently if the chat ends after message 2");
  EXPECT_EQ(documents_of(good_row("chat"), {.name = "chat", .train_on = TrainOn::kAll}), Texts{"<2ab>"});
}

TEST_F(FormatsTest, WhereChatAndBeginningPartIsShown) {
  folder_.write(
      "model/chat_template.jinja",
      "{% for m in messages %}{{ m.content }}{% if loop.last %}, the last \u00e9{{ '\n' }}{% else %}, more \u00e9{% endif %}"
      "{% endfor %}");
  const std::string message = message_of(good_row("chat"), kChat);
  EXPECT_THAT_SAYS(message, "The text differs at byte 3: it is \"a, the last \u00e9\\n\", but \"a, more \u00e9b, the last");
  EXPECT_THAT_SAYS(message, ". Use dataset.train_on=all, or a template with {% generation %} marks (dataset.chat_template)");
  EXPECT_EQ(message_of(good_row("chat"), {.name = "chat", .train_on = TrainOn::kLast}).find("train_on=last"), std::string::npos);
}

TEST_F(FormatsTest, AChatTemplateThatIsNotThereIsNamedWithWhatMayBe) {
  const auto refusal = [&](const std::string& name) {
    return message_of(good_row("chat"), {.name = "chat", .chat_template = name});
  };
  EXPECT_THAT_SAYS(refusal("rag"),
                   "dataset.chat_template = \"rag\": no such file, and the tokenizer has no template of that name");
  EXPECT_THAT_SAYS(refusal("rag"), "model/chat_template.jinja: there is no template \"rag\", only one without a name");
  std::filesystem::remove(folder_ / "model/chat_template.jinja");
  EXPECT_THAT_SAYS(refusal(""), "Name a template with dataset.chat_template=FILE.jinja");
  folder_.write("model/tokenizer_config.json",
                R"({"chat_template":[{"name":"default","template":"x"},{"name":"tool_use","template":"y"}]})");
  EXPECT_THAT_SAYS(refusal("rag"), "there is no template \"rag\"; there are \"default\", \"tool_use\"");
  EXPECT_THAT_SAYS(refusal("rag"), "or the name of one of the tokenizer's templates or of these: chatml, ");
}

TEST_F(FormatsTest, NamesThatAFormatDoesNotReadAreRefused) {
  const auto refusal = [&](const std::string& format, const std::string& entry) {
    return message_of(good_row(format), {.name = format, .column_map = {entry}});
  };
  EXPECT_THAT_SAYS(refusal("chat", "mesages=talk"),
                   "dataset.column_map: this dataset.format has no field \"mesages\"; did you mean \"messages\"?");
  EXPECT_THAT_SAYS(refusal("chat", "verdict=label"), "has no field \"verdict\"");
  EXPECT_THAT_SAYS(refusal("chat", "talk=messages"), "\"talk=messages\" is the wrong way round; write messages=talk");
  EXPECT_THAT_SAYS(refusal("preference", "choose=a"), "has no field \"choose\"; did you mean \"chosen\"?");
  EXPECT_THAT_SAYS(message_of(R"({"instruction":"a","response":"b"})", {.name = "instruct", .column_map = {"response=output"}}),
                   "dataset.column_map=response=output is the wrong way round; write output=response");
}

TEST_F(FormatsTest, WrongOptionsAreRefused) {
  const auto refusal = [&](const FormatOptions& options) { return message_of(good_row(options.name), options); };
  EXPECT_THAT_SAYS(refusal({.name = "chat", .column_map = {"output"}}), "expected name=column");
  EXPECT_THAT_SAYS(refusal({.name = "chat", .column_map = {"a=b", "a=c"}}), "\"a\" appears twice");
  EXPECT_THAT_SAYS(refusal({.name = "chat", .chat_date = "2024-02-30"}), "there is no such date");
  EXPECT_THAT_SAYS(refusal({.name = "chat", .chat_date = "today"}), "expected a date like 2024-07-26");
  EXPECT_THAT_SAYS(refusal({.name = "chat", .chat_template = "missing.jinja"}), "\"missing.jinja\": no such file");
  EXPECT_THAT_SAYS(refusal({.name = "instruct", .prompt_template = "missing.jinja"}), "missing.jinja");
  EXPECT_THAT_SAYS(refusal({.name = "instruct", .prompt_template = "{{ broken"}), "dataset.prompt_template:1: ");
  EXPECT_THAT_SAYS(refusal({.name = "poems"}), "expected text, instruct, chat, prompt or preference");
  const std::string text = folder_.write("a.txt", "text");
  SourceOptions sources;
  sources.paths = {text};
  sources.format = build_sample_format(kChat, *tokenizer_, folder_ / "model");
  EXPECT_SAYS(open_corpus(sources, *tokenizer_, folder_ / "cache"), text + ": dataset.format needs records with named fields");
}

TEST_F(FormatsTest, OtherOptionsMakeAnotherCache) {
  const std::string row = good_row("chat") + "\n";
  FormatOptions options = kChat;
  const Texts first = documents_of(row, options);
  options.train_on = TrainOn::kAll;
  EXPECT_NE(documents_of(row, options), first);
  folder_.write("model/chat_template.jinja", "{% for m in messages %}{{ m.content }}{% endfor %}");
  EXPECT_EQ(documents_of(row, options), Texts{"<ab>"});
}

}  // namespace
}  // namespace rhea
