// Files as people save them are read alike, and broken ones are rejected with their place.
#include "tests/unit/core/messages.h"
#include "tests/unit/data/user_data.h"

namespace rhea::test {
namespace {

struct UserFile {
  const char* name;
  std::string content;
  std::string_view message = {};
};

TEST_F(UserData, VariantsOfCsvAreTheSameChats) {
  const std::string tea = "question,answer\nTea?,\"Yes \u2013 here, in the café.\"\n";
  const std::string semicolons = "question;answer\r\nTea?;Yes \u2013 here, in the café.\r\nWhen?;At ten.\r\n";
  EXPECT_EQ(read(tea + "When?,At ten.\n", "clean.csv"), "Yes \u2013 here, in the café.<|im_end|>\n|At ten.<|im_end|>\n|");
  const std::string clean = text_;
  for (const UserFile& file : std::initializer_list<UserFile>{
           {"spaced.csv", "Question , ANSWER\nTea?, \"Yes \u2013 here, in the café.\"\nWhen?, At ten."},
           {"blanks.csv", ";;\n;question;;answer;\n;Tea?;;Yes \u2013 here, in the café.;\n;;;;\n \n;When?;;At ten.;\n"},
           {"title.csv", "Our shop\nExported;today\n\n" + semicolons, "title.csv:4: this row is the header"},
           {"appended.csv", tea + "question,answer\nWhen?,At ten.\n"},
       }) {
    read(file.content, file.name);
    EXPECT_EQ(text_, clean) << file.name;
    EXPECT_EQ(has_pattern(log_, "WARN"), !file.message.empty()) << log_;
    expect_has(log_, file.message);
  }
}

TEST_F(UserData, VariantsOfJsonAreTheSameChats) {
  const std::string row = "{\n \"question\": \"Tea?\",\n \"answer\": \"Yes.\"\n}";
  const std::string chat = R"([{"role": "user", "content": "Tea?"}, {"role": "assistant", "content": "Yes."}])";
  const std::string answers = R"({"question": "Tea?", "answer": ["Yes.", "Sure."]})";
  for (const UserFile& file : std::initializer_list<UserFile>{
           {"wrapped.json", fmt::format("{{\n\"version\": \"1\",\n\"data\": [{0},{0}]\n}}", row)},
           {"indented.json", numbered(row + "\n", 2)},
           {"lists.jsonl", numbered(chat + "\n", 2)},
           {"lists.json", fmt::format("[\n{0},\n{0}\n]", chat)},
           {"answers.jsonl", numbered(answers + "\n", 2)},
       }) {
    read(file.content, file.name);
    EXPECT_EQ(text_, numbered("<|im_start|>user\nTea?<|im_end|>\n<|im_start|>assistant\nYes.<|im_end|>\n", 2)) << file.name;
  }
}

TEST_F(UserData, UnreadableChatsGetAdvice) {
  for (const UserFile& file : std::initializer_list<UserFile>{
           {"cp1251.csv", "question,answer\nHi,\xcf\xf0\xe8\xe2\xe5\xf2\n", "cp1251.csv:2: the text is not UTF-8"},
           {"mixed.csv", "question,answer\nHi,café\nHi,caf\xe9\n", "mixed.csv:3: the text is not UTF-8"},
           {"log.csv", "conversation_id,role,content\n1,user,Hi\n", "one message per record"},
           {"fenced.jsonl", "```json\n{\"text\": \"a\"}\n```\n",
            "fenced.jsonl:1: not valid JSON: remove this Markdown code fence"},
           {"comma.jsonl", "{\"text\": \"a\",}\n", "trailing comma"},
           {"cr.jsonl", numbered("{\"text\": \"a\"}\r", 2), "CR alone"},
           {"renamed.xlsx", "question,answer\nTea?,Yes.\n", "not a readable .xlsx file"},
       }) {
    expect_has(message_of([&] { read(file.content, file.name); }), file.message);
  }
}

TEST_F(UserData, BrokenTextsAreRejectedWithTheirPlace) {
  const std::string lines = numbered("{\"text\": \"the quick brown fox\"}\n", 50);
  format_ = "text";
  for (const UserFile& file : std::initializer_list<UserFile>{
           {"cut.jsonl", lines.substr(0, lines.size() - 9), "cut.jsonl:50: not valid JSON"},
           {"list.jsonl", "[1, 2]\n", "list.jsonl: element 1: expected a JSON object"},
           {"body.jsonl", R"({"body": "x"})", R"(body.jsonl:1: the object has no field "text"; it has *body)"},
           {"number.jsonl", R"({"text": 3})", R"(number.jsonl:1: the field "text" is not a string)"},
           {"deep.jsonl", R"({"text": )" + std::string(10'000, '['), "deep.jsonl:1"},
           {"nan.jsonl", R"({"text": NaN})", "nan.jsonl:1"},
           {"bytes.jsonl", "{\"text\": \"\xff\x81\"}\n", "bytes.jsonl:1: *iconv"},
           {"plain.jsonl.gz", lines, "plain.jsonl.gz: *gzip"},
           {"plain.jsonl.zst", lines, "plain.jsonl.zst: *Zstandard"},
           {"plain.jsonl.bz2", lines, "plain.jsonl.bz2: *bzip2"},
           {"latin.txt", numbered("Le caf\xe9 o\xf9 l'on \xe9tait\n", 99), "latin.txt*the text is not UTF-8*iconv -f"},
           {"short.csv", "id,text\n1,the quick\n2\n", "short.csv:3: the row has 1 fields, but the header has 2"},
           {"body.csv", "id,body\n1,the quick\n", R"(body.csv:2: the object has no field "text"; it has *body)"},
           {"quote.tsv", "id\ttext\n1\t\"the quick\n", "quote.tsv:2: a quoted field begins here"},
       }) {
    expect_has(message_of([&] { read(file.content, file.name); }), file.message);
  }
}

TEST_F(UserData, QuotesInTsvAreTextUnlessTheyEncloseTheCell) {
  EXPECT_EQ(read("id\ttext\n1\t\"Fast\" it is not\n2\t\"a \"\"b\"\"\tc\"\n", "a.tsv"), "\"Fast\" it is not|a \"b\"\tc|");
}

TEST_F(UserData, NamedColumnsFindTheHeaderAndMustBeUnique) {
  format_ = "chat";
  options_.column_map = {"prompt=mail", "response=team"};
  EXPECT_EQ(read("Author;Ann\nDay;1\nmail;team\nHi, you;post\n", "a.csv"), "post<|im_end|>\n|");
  EXPECT_EQ(read("tag,mail,tag,team\n1,Hi,2,post\n", "a.csv"), "post<|im_end|>\n|");
  EXPECT_SAYS(read("mail,team,team\nHi,a,b\n", "a.csv"), "two columns are called");
}

}  // namespace
}  // namespace rhea::test
