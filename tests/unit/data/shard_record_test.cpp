#include "rhea/data/token_files/shard_record.h"

#include "rhea/data/files/find_sources.h"
#include "rhea/data/token_files/shard_writer.h"
#include "rhea/data/token_files/token_cache.h"
#include "tests/unit/data/fixtures.h"

#include <fmt/format.h>

namespace rhea {
namespace {

using test::Folder;

// Five shards of a document of two tokens each, in folder/shards; all but the last one if not complete.
void write_shards(const Folder& folder, bool complete = true) {
  ShardWriter writer({.folder = folder / "shards",
                      .vocab_size = 100,
                      .separator = 1,
                      .tokens_per_shard = 3,
                      .work = {{"file", "what these tests write"}}});
  for (std::int32_t id = 10; id < 15; ++id) {
    const std::vector<std::int32_t> ids = {id, id};
    writer.append(ids, {});
    if (complete || id < 14) {
      writer.end_document();
    }
  }
  if (complete) {
    writer.close();
  }
}

std::size_t files_of(const std::string& path) {
  return find_sources({.paths = {path}}).size();
}

TEST(ShardRecord, CompleteShardsAreRead) {
  const Folder folder;
  write_shards(folder);
  EXPECT_EQ(files_of(folder / "shards"), 5U);
  EXPECT_EQ(files_of(folder.path()), 5U);
  EXPECT_EQ(files_of(folder / "shards/*_00000[0-2].bin"), 3U);
  EXPECT_EQ(files_of(folder / "shards/tokens_000004.bin"), 1U);
}

TEST(ShardRecord, IncompleteShardsAreRefusedHoweverTheyAreNamed) {
  const Folder folder;
  write_shards(folder, /*complete=*/false);
  ASSERT_TRUE(std::filesystem::exists(folder / "shards/tokens_000004.bin.unfinished"));
  for (const char* path : {"shards", "", "shards/tokens_000001.bin", "shards/*.bin", "shards/*", "shards/*.unfinished"}) {
    EXPECT_SAYS(files_of(folder / path),
                (folder / "shards").string() + ": the shards are incomplete (4 so far, with 4 documents)");
    EXPECT_SAYS(files_of(folder / path), "Run the same rhea tokenize command again to finish them");
  }
}

TEST(ShardRecord, IncompleteShardsAreRefusedBeforeTheFirstIsDone) {
  const Folder folder;
  ShardWriter writer({.folder = folder / "shards", .vocab_size = 100, .separator = 1, .work = {{"file", "test"}}});
  writer.append(std::vector<std::int32_t>{5}, {});
  folder.write("text.jsonl", "{}\n");
  for (const char* path : {"shards", ""}) {  // also where the folder has other files to read
    EXPECT_SAYS(files_of(folder / path), "shards: the shards are incomplete (0 so far, with 0 documents)");
  }
}

TEST(ShardRecord, ShardsThatAreNotWhatItCountsAreNamed) {
  const Folder folder;
  write_shards(folder);
  const auto path = folder / "shards/tokens_000003.bin";
  const std::string good = read_file(path);
  std::filesystem::remove(path);
  for (const char* name : {"shards", "shards/tokens_000001.bin"}) {
    EXPECT_SAYS(files_of(folder / name), "shards: tokens_000003.bin is missing, one of the 5 shards listed in .shards.json");
  }
  folder.write("shards/tokens_000003.bin", "cut");
  EXPECT_SAYS(files_of(folder / "shards"), "the 5 shards have 12 tokens, but .shards.json says 15");
  folder.write("shards/tokens_000003.bin", good);
  folder.write("shards/tokens_000005.bin", good);
  EXPECT_SAYS(files_of(folder / "shards"), "shards: tokens_000005.bin is not one of the 5 shards listed in .shards.json");
}

TEST(ShardRecord, ABrokenOneIsNamed) {
  const Folder folder;
  write_shards(folder);
  const auto says = [&](const std::string& json) {
    folder.write("shards/.shards.json", json);
    return test::message_of([&] { files_of(folder / "shards"); });
  };
  EXPECT_THAT_SAYS(says("{"), ".shards.json: not a JSON object");
  EXPECT_THAT_SAYS(says("[]"), ".shards.json: not a JSON object");
  EXPECT_THAT_SAYS(says("{}"), ".shards.json: expected \"shards\" to be a number of at least 0");
  EXPECT_THAT_SAYS(says(R"({"shards": 1, "documents": -1})"), "expected \"documents\" to be a number");
  EXPECT_THAT_SAYS(says(R"({"shards": 1, "documents": 1, "tokens": 18446744073709551615})"), "expected \"tokens\" to be");
  EXPECT_THAT_SAYS(says(R"({"shards": 1, "documents": 1, "tokens": 1, "complete": "yes"})"), "the shards are incomplete");
  EXPECT_THAT_SAYS(says(R"({"shards": 9000000000000000, "documents": 1, "tokens": 1, "complete": true})"),
                   "tokens_000005.bin is missing");
}

TEST(ShardRecord, ShardsWithoutOneAreAnybodys) {
  const Folder folder;
  write_shards(folder);
  std::filesystem::remove(folder / "shards/.shards.json");
  std::filesystem::remove(folder / "shards/tokens_000003.bin");
  EXPECT_EQ(files_of(folder / "shards"), 4U);
}

// One shard, made with a tokenizer of single bytes (258 entries, BOS 0, EOS 1), which it gives.
std::unique_ptr<Tokenizer> write_tokenized(const Folder& folder) {
  auto tokenizer = test::byte_tokenizer(folder);
  ShardWriter writer({.folder = folder / "shards",
                      .vocab_size = tokenizer->vocab_size(),
                      .separator = 1,
                      .tokenizer = {"my_tokenizer", tokenizer->hash()},
                      .work = {{"file", "test"}}});
  writer.append(std::vector<std::int32_t>{5, 6}, {});
  writer.close();
  return tokenizer;
}

TEST(ShardRecord, TheTokenizerThatMadeTheShardsReadsThem) {
  const Folder folder;
  const auto tokenizer = write_tokenized(folder);
  EXPECT_EQ(open_corpus({.paths = {folder / "shards"}}, *tokenizer, folder / "cache")->num_tokens(), 2);
}

TEST(ShardRecord, AnotherTokenizerIsRefused) {
  const Folder folder;
  const auto tokenizer = write_tokenized(folder);
  const std::string text = read_file(folder / "bytes/tokenizer.json");
  const auto same_size = load_tokenizer(folder.write("other/tokenizer.json", text + "\n"));
  for (const char* path : {"shards", "shards/*.bin", "shards/tokens_000000.bin"}) {
    const std::string says = test::message_of([&] { open_corpus({.paths = {folder / path}}, *same_size, folder / "cache"); });
    EXPECT_THAT_SAYS(says, (folder / "shards").string() + ": these shards were made with a different tokenizer");
    EXPECT_THAT_SAYS(says, fmt::format("(my_tokenizer, hash {:016x}, vocabulary size 258)", tokenizer->hash()));
    EXPECT_THAT_SAYS(says, fmt::format("(hash {:016x}, vocabulary size 258)", same_size->hash()));
  }
  EXPECT_SAYS(find_or_train_tokenizer({}, {.paths = {folder / "shards"}}, folder / "cache"),
              "Name the tokenizer that made them with tokenizer.path=my_tokenizer");
}

TEST(ShardRecord, WhatItDoesNotSayIsNotAsked) {
  const Folder folder;
  const auto tokenizer = write_tokenized(folder);
  const auto says = [&](const std::string& fields) {
    folder.write("shards/.shards.json", R"({"shards": 1, "documents": 1, "tokens": 3, "complete": true)" + fields + "}");
    return test::message_of_or_empty([&] { require_made_with(*tokenizer, folder / "shards"); });
  };
  EXPECT_EQ(says(""), "");
  EXPECT_EQ(says(R"(, "tokenizer": 7, "work": [], "vocab_size": "many", "separator": null)"), "");
  EXPECT_EQ(says(R"(, "tokenizer": {"hash": "no hash"}, "work": "tokenizer x")"), "");
  // As it was written before it had a field "tokenizer".
  EXPECT_EQ(says(fmt::format(R"(, "vocab_size": 258, "work": "tokenizer {:016x}, text key text")", tokenizer->hash())), "");
  EXPECT_THAT_SAYS(says(R"(, "vocab_size": 258, "work": "tokenizer 0123456789abcdef, text key text")"),
                   "a different tokenizer (hash 0123456789abcdef, vocabulary size 258)");
  EXPECT_THAT_SAYS(says(R"(, "vocab_size": 2048)"), "a different tokenizer (hash unknown, vocabulary size 2,048)");
  EXPECT_THAT_SAYS(says(R"(, "separator": 7)"), "token 7 separates the documents in these shards, but is neither BOS nor");
}

TEST(Sources, WhatIsUnfinishedIsNeverRead) {
  const Folder folder;
  folder.write("text/a.txt", "x");
  folder.write("text/b.tokens.unfinished", "x");
  EXPECT_EQ(files_of(folder / "text"), 1U);
  EXPECT_EQ(files_of(folder / "text/*"), 1U);
  EXPECT_SAYS(files_of(folder / "text/b.tokens.unfinished"),
              "b.tokens.unfinished: this file is incomplete, because the program that writes it was stopped");
  EXPECT_SAYS(files_of(folder / "text/*.unfinished"), "no such file or folder");
}

}  // namespace
}  // namespace rhea
