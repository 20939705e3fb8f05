#include "rhea/config/read_options.h"
#include "rhea/data/readers/passages.h"
#include "tests/unit/core/messages.h"
#include "tests/unit/data/fixtures.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

class OwnFolder : public ::testing::Test {
 protected:
  using Names = std::vector<std::string>;

  void write_files(const Names& names, std::string_view bytes = "Some words.\n") const {
    for (const std::string& name : names) {
      folder_.write(name, bytes);
    }
  }

  Names found(const std::string& path) {
    Names names;
    log_ = test::messages_of([&] {
      for (const SourceFile& file : find_sources({.paths = {(folder_ / path).string()}})) {
        names.push_back(file.path.lexically_relative(folder_.path()).string());
      }
    });
    return names;
  }

  test::Folder folder_;
  std::string log_;
};

TEST_F(OwnFolder, DoubleStarMatchesAtEveryDepthOnce) {
  write_files({"n/1.md", "n/a/2.md", "n/a/b[1]/3.md", "n/a/4.txt", "n/.git/5.md", "n/node_modules/x/6.md", "n/d.md/7.md"});
  write_files({"n/.gitignore"}, "node_modules/\n");
  std::filesystem::create_directory_symlink(folder_ / "n/a", folder_ / "n/link");
  EXPECT_EQ(found("n/**/*.md"), (Names{"n/1.md", "n/a/2.md", "n/a/b[1]/3.md", "n/d.md/7.md"}));
  test::expect_has(log_, "git ignores: node_modules");
  write_files({"m/1.md", "outside/2.md"});
  std::filesystem::create_directory_symlink(folder_ / "outside", folder_ / "m/link");
  std::filesystem::create_directory_symlink(folder_ / "m", folder_ / "outside/back");
  EXPECT_EQ(found("m/**/*.md"), (Names{"m/1.md", "m/link/2.md"}));
  EXPECT_EQ(found("**/a/**/*.md"), (Names{"n/a/2.md", "n/a/b[1]/3.md"}));
  EXPECT_EQ(found("n/a/**"), (Names{"n/a/2.md", "n/a/4.txt", "n/a/b[1]/3.md"}));
}

TEST_F(OwnFolder, ARepositoryTrainsAsItIs) {
  write_files({"r/a.py", "r/train.py", "r/tests/test_a.py", "r/tests/test_b.py", "r/README.md", "r/uv.lock", "r/paper.pdf"});
  write_files({"r/__pycache__/a.pyc", "r/a.out"}, std::string("\177ELF\0\0\0", 7));
  write_files({"r/.gitignore"}, "*.lock\n");
  write_files({"r/settings.json"}, R"({"currency": "EUR"})");
  write_files({"r/tests/rows.csv"}, "a,b\n1,2\n3,4\n");
  EXPECT_EQ(found("r"), (Names{"r/README.md", "r/a.py", "r/tests/test_a.py", "r/tests/test_b.py", "r/train.py"}));
  for (const char* skipped : {"uv.lock", "a.pyc", "a.out", "paper.pdf", "settings.json", "rows.csv"}) {
    test::expect_has(log_, skipped);
  }
}

TEST_F(OwnFolder, ADatasetBesideScriptsStaysADataset) {
  write_files({"d/a.py", "d/b.py", "d/run.sh", "c/1.md", "c/2.md", "c/3.md", "s/train/1.txt", "s/test/2.txt", "s/get.py"});
  write_files({"d/data/rows.csv"}, "subject,team\na,b\n");
  write_files({"c/chats.jsonl"}, "{\"prompt\": \"a\", \"completion\": \"b\"}\n");
  write_files({"t/train.txt", "t/test.txt", "t/prepare.py", "t/README.md", "j/a.R", "j/b.R", "j/c.R", "j/d.R"});
  write_files({"j/train.jsonl", "j/test.jsonl"}, "{\"text\": \"a\"}\n");
  test::expect_has(test::message_of([&] { find_sources({.paths = {(folder_ / "c").string()}}); }),
                   "only notes: 1.md, 2.md, 3.md");
  EXPECT_EQ(found("s"), Names{"s/train/1.txt"});
  EXPECT_EQ(found("t"), Names{"t/train.txt"});
  EXPECT_EQ(found("j"), Names{"j/train.jsonl"});
  EXPECT_EQ(found("d"), Names{"d/data/rows.csv"});
}

TEST_F(OwnFolder, PassagesKeepEveryByteAndWholeCharacters) {
  for (const std::string unit : {"Line #.\n", "word # ", "\u7ef3\u5b50"}) {
    const std::string text = test::numbered(unit, 900'000);  // more than one part of the reader
    const SourceOptions options{.paths = {folder_.write("book.txt", text)}};
    const auto reader = open_documents(find_sources(options), options, ReadOptions(), /*passage_bytes=*/4001);
    std::string joined;
    for (DocumentPart part; reader->next(part);) {
      ASSERT_TRUE(part.ends_document && !part.continues && part.offset == joined.size());
      ASSERT_TRUE(part.text.size() > 2000 && part.text.size() < 8002) << part.text.size();
      ASSERT_TRUE(joined.empty() || part.text.front() == unit.front() || part.text.front() == ' ' || part.text.front() == '\xe5');
      joined += part.text;
    }
    EXPECT_TRUE(joined == text);
  }
}

}  // namespace
}  // namespace rhea
