#include "rhea/data/readers/record_reader.h"
#include "rhea/data/readers/record_formats.h"
#include "tests/unit/data/fixtures.h"

namespace rhea {
namespace {

using test::Folder;
using Rows = std::vector<std::pair<std::string, std::string>>;  // place, JSON

// All rows of a file, places without its folder.
Rows rows_of(const Folder& folder, const std::string& path) {
  const auto reader = open_records(find_sources({.paths = {path}}).front());
  Rows rows;
  for (std::string json; reader->next(json);) {
    rows.emplace_back(reader->place().substr(folder.path().string().size() + 1), json);
  }
  return rows;
}

TEST(Records, LinesOfJsonComeAsTheyAre) {
  const Folder folder;
  EXPECT_EQ(rows_of(folder, folder.write("a.jsonl", "{\"a\": 1}\r\n\n \t\n{\"a\" : \n")),
            (Rows{{"a.jsonl:1", "{\"a\": 1}\r"}, {"a.jsonl:4", "{\"a\" : "}}));
  EXPECT_EQ(rows_of(folder, folder.write("b.ndjson", "{} ")), (Rows{{"b.ndjson:1", "{} "}}));
  EXPECT_EQ(rows_of(folder, folder.write("empty.jsonl", "")), Rows{});
}

TEST(Records, ALineMayBeLongerThanWhatIsReadAtOnce) {
  const Folder folder;
  const std::string large = "{\"text\": \"" + std::string(1 << 20, 'x') + "\"}";
  const Rows rows = rows_of(folder, folder.write("a.jsonl", large + "\n{}\n" + large));
  EXPECT_TRUE(rows == (Rows{{"a.jsonl:1", large}, {"a.jsonl:2", "{}"}, {"a.jsonl:3", large}}));
}

std::string message_of(const Folder& folder, const std::string& path) {
  return test::message_of([&] { rows_of(folder, path); });
}

TEST(Records, AnObjectOverSeveralLinesMustEnd) {
  const Folder folder;
  EXPECT_THAT_SAYS(message_of(folder, folder.write("a.json", "\n{\n  \"data\": [\n")),
                   "a.json: object 1: the file ends inside the object");
  EXPECT_EQ(rows_of(folder, folder.write("b.json", "{\"data\": []}\n")), (Rows{{"b.json:1", "{\"data\": []}"}}));
}

TEST(Records, AJsonFileMayBeAnArrayOfObjects) {
  const Folder folder;
  const std::string tricky = R"({"a" : "] } \" \\", "b": [{"c": [1]}, {}]})";
  EXPECT_EQ(rows_of(folder, folder.write("a.json", "\xEF\xBB\xBF \n [\n{\"a\": 1}\t,\r\n" + tricky + "\n]\n\n")),
            (Rows{{"a.json: element 1", "{\"a\": 1}"}, {"a.json: element 2", tricky}}));
  EXPECT_EQ(rows_of(folder, folder.write("empty.json", "[ ]")), Rows{});
  EXPECT_EQ(rows_of(folder, folder.write("lines.json", "\n{}\n")), (Rows{{"lines.json:2", "{}"}}));
  std::string array;
  Rows expected;
  for (int i = 0; i < 20000; ++i) {  // several times what is read at once
    const std::string object = "{\"text\": \"" + std::string(i % 97, '\\') + std::string(i % 97, '\\') + "\"}";
    array += (i == 0 ? "[" : ",") + object;
    expected.emplace_back("b.json: element " + std::to_string(i + 1), object);
  }
  EXPECT_TRUE(rows_of(folder, folder.write("b.json", array + "]")) == expected);
}

TEST(Records, BrokenArraysAreNamedByElement) {
  const Folder folder;
  const auto read = [&](const std::string& bytes) { return message_of(folder, folder.write("a.json", bytes)); };
  EXPECT_THAT_SAYS(read("[{\"a\": 1}, 5]"), "a.json: element 2: expected a JSON object, found '5'");
  EXPECT_THAT_SAYS(read("[{}, ]"), "a.json: element 2: expected a JSON object, found ']': remove the trailing comma");
  EXPECT_THAT_SAYS(read("[{} {}]"), "a.json: element 1: expected a comma or ] after this element, found '{'");
  EXPECT_THAT_SAYS(read("[{}, {\"a\": \"]}"), "a.json: element 2: the file ends inside the array: it was cut");
  EXPECT_THAT_SAYS(read("[{}"), "a.json: element 1: the file ends inside the array: it was cut");
  EXPECT_THAT_SAYS(read("["), "the file ends inside the array");
  EXPECT_THAT_SAYS(read("[{}]\n[{}]"), "a.json: there is text after the end of the array");
  EXPECT_THAT_SAYS(read("[{\"a\": " + std::string(10000, '[')), "a.json: element 1: this record is larger than");
}

TEST(Records, CsvRowsAreObjectsOfStrings) {
  const Folder folder;
  const std::string bytes =
      "\xEF\xBB\xBFname,\"said, or not\"\r\n"
      "Ada,\"one\ntwo \"\"three\"\"\"\r\n"
      "\n"
      " B\\ ,\t\"\n"
      "\"\",\xC3\xA9";
  const Rows expected = {{"a.csv:2", R"({"name":"Ada","said, or not":"one\ntwo \"three\""})"},
                         {"a.csv:5", R"({"name":" B\\ ","said, or not":"\u0009\""})"},
                         {"a.csv:6", "{\"name\":\"\",\"said, or not\":\"\xC3\xA9\"}"}};
  EXPECT_EQ(rows_of(folder, folder.write("a.csv", bytes)), expected);
  EXPECT_EQ(rows_of(folder, folder.write("b.tsv", "a\tb\rx,y\t\"z\"\r\n")), (Rows{{"b.tsv:2", R"({"a":"x,y","b":"z"})"}}));
  EXPECT_EQ(rows_of(folder, folder.write("header.csv", "a,b\n")), Rows{});
}

TEST(Records, CsvFieldsMayBeLongerThanWhatIsReadAtOnce) {
  const Folder folder;
  const std::string large = std::string(300'000, 'x') + "\"\"" + std::string(300'000, 'y');
  const Rows rows = rows_of(folder, folder.write("a.csv", "a,b\n" + std::string(1 << 20, 'z') + ",\"" + large + "\"\n1,2\n"));
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[0].second.size(), 14 + (1 << 20) + 600'002U + 1);
  EXPECT_EQ(rows[1], (std::pair<std::string, std::string>{"a.csv:3", R"({"a":"1","b":"2"})"}));
}

TEST(Records, BrokenCsvIsNamedByLine) {
  const Folder folder;
  const auto read = [&](const std::string& bytes) { return message_of(folder, folder.write("a.csv", bytes)); };
  EXPECT_THAT_SAYS(read(""), "a.csv: the file is empty; expected the names of the columns on the first line");
  EXPECT_THAT_SAYS(read("\n\n"), "the file is empty");
  EXPECT_THAT_SAYS(read("a,b,a\n"), "a.csv:1: two columns are called \"a\"");
  EXPECT_THAT_SAYS(read("a,b\n1,2\n1\n"), "a.csv:3: the row has 1 fields, but the header has 2");
  EXPECT_THAT_SAYS(read("a,b\n1,2,3\n"), "a.csv:2: the row has more than the 2 columns of the header");
  EXPECT_THAT_SAYS(read(std::string(1 << 17, ',')), "a.csv:1: the row has more than 65536 fields");
  EXPECT_THAT_SAYS(read("a,b\n\"x\ny\",2\n1,\"2\n3,4\n"),
                   "a.csv:4: a quoted field begins here, but its closing quote is missing");
  EXPECT_THAT_SAYS(read("a,b\n\"1\"2,3\n"), "a.csv:2: field 1 has text after its closing quote");
  EXPECT_THAT_SAYS(read("a,b\n1,\x81\n"), "a.csv:2: the text is not UTF-8");
  EXPECT_THAT_SAYS(read(std::string("a,b\n1,2\n\"x\0y\",2\n", 16)),
                   "a.csv:3: field 1 has a NUL byte: the file is corrupt, or is UTF-16 and must be converted to UTF-8");
  EXPECT_THAT_SAYS(read("a\r\"x\ry\r\n\"\"\r\nz\"\r\"open\r"),
                   "a.csv:6: a quoted field begins here, but its closing quote is missing");
}

TEST(Records, WideCsvHeadersAreChecked) {
  const Folder folder;
  std::string names;
  for (int i = 0; i < 65535; ++i) {
    names += "c" + std::to_string(i) + ",";
  }
  EXPECT_EQ(rows_of(folder, folder.write("a.csv", names + "last\n")), Rows{});
  EXPECT_THAT_SAYS(message_of(folder, folder.write("b.csv", names + "c7\n")), "b.csv:1: two columns are called \"c7\"");
}

TEST(Records, LargeCsvRowsAreRefusedHoweverTheyAreMade) {
  const Folder folder;
  const auto read = [&](const std::string& bytes) {
    const std::string path = folder.write("a.csv", "a,b,c\n" + bytes);
    const auto reader = open_csv(path, InputBuffer(open_byte_stream(path)), ',', {}, /*largest_row=*/100);
    for (std::string json; reader->next(json);) {
    }
  };
  const std::string half(50, 'x');
  EXPECT_EQ(test::message_of_or_empty([&] { read(half + "," + half + ",\n" + half + ",\"" + half + "\",\n"); }), "");
  EXPECT_SAYS(read("\n1,2,3\n" + half + "," + half + ",x\n"), "a.csv:4: the row is longer than 100 bytes");
  EXPECT_SAYS(read("1,2,\"3\n" + half + half),
              "a.csv:2: the row is longer than 100 bytes: is the closing quote of the field that begins here missing?");
}

}  // namespace
}  // namespace rhea
