#include "rhea/data/token_files/token_corpus.h"

#include "rhea/core/log.h"
#include "rhea/data/token_files/llmc_shard.h"
#include "rhea/data/token_files/token_cache.h"
#include "tests/unit/data/fixtures.h"

#include <cstring>
#include <thread>

namespace rhea {
namespace {

using test::byte_tokenizer;
using test::Documents;
using test::Folder;

template <class Id>
std::string shard_of(std::vector<std::int32_t> head, const std::vector<Id>& ids) {
  head.resize(256);
  std::string bytes(reinterpret_cast<const char*>(head.data()), 1024);
  return bytes.append(reinterpret_cast<const char*>(ids.data()), ids.size() * sizeof(Id));
}

std::string shard(const std::vector<std::int32_t>& head, const std::vector<std::uint16_t>& ids) {
  return shard_of(head, ids);
}

std::string wide_shard(const std::vector<std::int32_t>& head, const std::vector<std::uint32_t>& ids) {
  return shard_of(head, ids);
}

std::vector<std::string> texts_of(const TokenCorpus& corpus, const Tokenizer& tokenizer) {
  std::vector<std::string> texts;
  for (std::int64_t i = 0; i < corpus.num_documents(); ++i) {
    std::vector<std::int64_t> wide(corpus.length(i));
    corpus.tokens(i).copy(0, wide);
    texts.push_back(tokenizer.decode(std::vector<std::int32_t>(wide.begin(), wide.end())));
  }
  return texts;
}

std::vector<std::filesystem::path> token_files(const Folder& folder) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(folder / "cache")) {
    if (entry.path().extension() == ".tokens") {
      files.push_back(entry.path());
    }
  }
  return files;
}

// Llama 2's kind: every text begins with a space of its own.
constexpr const char* kBeginsWithSpace = R"({
  "model": {"type": "BPE", "unk_token": "<unk>",
            "vocab": {"<unk>": 0, "\u2581": 1, "w": 2, "o": 3, "\u2581w": 4, "\n": 5, "<s>": 6, "</s>": 7, "a": 8, "\u2581a": 9},
            "merges": [["\u2581", "w"], ["\u2581", "a"]]},
  "normalizer": {"type": "Sequence", "normalizers": [{"type": "Prepend", "prepend": "\u2581"},
                                                    {"type": "Replace", "pattern": {"String": " "}, "content": "\u2581"}]},
  "decoder": {"type": "Sequence", "decoders": [{"type": "Replace", "pattern": {"String": "\u2581"}, "content": " "}, {"type": "Fuse"},
                                               {"type": "Strip", "content": " ", "start": 1, "stop": 0}]}})";

TEST(TokenCorpus, ADocumentReadInPartsHasTheTokensOfTheWhole) {
  const Folder folder;
  std::string text = "w";
  while (text.size() < (9U << 20)) {  // three parts
    text += text.size() % 7 == 0 ? "\nwo" : text.size() % 3 == 0 ? " wow" : "  ow";
  }
  folder.write("text/a.txt", text);
  std::vector<std::unique_ptr<Tokenizer>> tokenizers;
  tokenizers.push_back(byte_tokenizer(folder));
  tokenizers.push_back(load_tokenizer(folder.write("spaced/tokenizer.json", kBeginsWithSpace)));
  for (const auto& tokenizer : tokenizers) {
    const auto corpus = open_corpus({.paths = {folder / "text"}}, *tokenizer, folder / "cache", 2);
    const std::vector<std::int32_t> expected = tokenizer->encode(text);
    ASSERT_EQ(corpus->num_documents(), 1);
    std::vector<std::int64_t> ids(corpus->length(0));
    corpus->tokens(0).copy(0, ids);
    EXPECT_TRUE(std::equal(ids.begin(), ids.end(), expected.begin(), expected.end()));
  }
}

TEST(TokenCorpus, BytesThatAreNoUtf8AreKeptCountedAndNamed) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  folder.write("text/a.txt", "one\ntwo\n");
  folder.write("text/b.txt", "caf\xc3\xa9\ncaf\xe9\n\xe9t\xe9\n");
  ::testing::internal::CaptureStderr();
  const auto corpus = open_corpus({.paths = {folder / "text"}, .document_start = "^"}, *tokenizer, folder / "cache", 2);
  const std::string written = ::testing::internal::GetCapturedStderr();
  EXPECT_EQ(texts_of(*corpus, *tokenizer),
            (std::vector<std::string>{"one\n", "two\n", "caf\xc3\xa9\n", "caf\xe9\n", "\xe9t\xe9\n"}));
  EXPECT_THAT_SAYS(written, "3 bytes of the text are not valid UTF-8, for example in " + (folder / "text/b.txt").string() +
                                " at byte 9. They are");
  ::testing::internal::CaptureStderr();
  open_corpus({.paths = {folder / "text/a.txt"}}, *tokenizer, folder / "cache");
  EXPECT_EQ(::testing::internal::GetCapturedStderr().find("UTF-8"), std::string::npos);
}

TEST(TokenCorpus, WarnsAgainWhenItsTokensComeFromTheCache) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  const std::string text = folder.write("a.txt", "caf\xe9<|end_of_text|>\n");
  const auto open = [&] {
    ::testing::internal::CaptureStderr();
    open_corpus({.paths = {text}, .eos_id = tokenizer->eos_id()}, *tokenizer, folder / "cache");
    return ::testing::internal::GetCapturedStderr();
  };
  const std::string first = open(), second = open();
  EXPECT_THAT_SAYS(first, "tokenizing");
  EXPECT_EQ(second.find("tokenizing"), std::string::npos);
  for (const std::string& each : {first, second}) {
    EXPECT_THAT_SAYS(each, "1 bytes of the text are not valid UTF-8, for example in " + text + " at byte 3");
  }
  set_log_rank(1);
  EXPECT_EQ(open(), "") << "each rank opens the data; one says it";
  set_log_rank(0);
}

TEST(TokenCorpus, TextIsTokenisedOnce) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  folder.write("text/a.txt", "one\n x\ntwo\n");
  folder.write("text/b.jsonl", "{\"text\": \"three\"}\n{\"text\": \"\"}\n{\"text\": \"four\"}\n");
  SourceOptions options;
  options.paths = {folder / "text/*"};
  options.document_start = "^\\S";
  const auto corpus = open_corpus(options, *tokenizer, folder / "cache");
  EXPECT_EQ(texts_of(*corpus, *tokenizer), (std::vector<std::string>{"one\n x\n", "two\n", "three", "four"}));
  EXPECT_EQ(corpus->num_tokens(), 20);
  const auto files = token_files(folder);
  ASSERT_EQ(files.size(), 1U);
  const auto made = std::filesystem::last_write_time(files[0]);
  EXPECT_EQ(open_corpus(options, *tokenizer, folder / "cache")->fingerprint(), corpus->fingerprint());
  EXPECT_EQ(std::filesystem::last_write_time(files[0]), made);
  folder.write("text/a.txt", "other text\n");
  EXPECT_EQ(open_corpus(options, *tokenizer, folder / "cache")->num_documents(), 3);
  EXPECT_EQ(token_files(folder).size(), 2U);
}

TEST(TokenCorpus, WhatIsPutAroundADocumentIsNotWrittenASecondTime) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  const std::string bos(tokenizer->token(*tokenizer->bos_id())), eos(tokenizer->token(*tokenizer->eos_id()));
  const auto row = [](const std::string& text) { return "{\"text\":\"" + text + "\"}\n"; };
  SourceOptions options;
  options.paths = {folder.write("rows.jsonl",
                                row(bos + "a" + eos) + row("b") + row("c" + bos + eos + "d") + row(bos + bos + "e" + eos + eos))};
  EXPECT_EQ(texts_of(*open_corpus(options, *tokenizer, folder / "cache"), *tokenizer).front(), bos + "a" + eos);
  options.bos_id = tokenizer->bos_id();
  options.eos_id = tokenizer->eos_id();
  EXPECT_EQ(texts_of(*open_corpus(options, *tokenizer, folder / "cache"), *tokenizer),
            (std::vector<std::string>{"a", "b", "c" + bos + eos + "d", bos + "e" + eos}));
}

TEST(TokenCorpus, ThreadsDoNotShow) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  std::string text;
  for (int i = 0; text.size() < (3 << 20); ++i) {
    text += "word" + std::to_string(i) + "\n  its definition\n";
  }
  SourceOptions options;
  options.paths = {folder.write("a.txt", text)};
  options.document_start = "^\\S";
  std::string bytes;
  for (const int threads : {1, 3}) {
    std::filesystem::remove_all(folder / "cache");
    open_corpus(options, *tokenizer, folder / "cache", threads);
    const std::string now = read_file(token_files(folder).at(0));
    EXPECT_TRUE(bytes.empty() || bytes == now) << threads;
    bytes = now;
  }
}

TEST(TokenCorpus, SeveralAtOnceDoNotHurtEachOther) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  SourceOptions options;
  options.paths = {folder.write("a.txt", std::string(100000, 'x'))};
  std::vector<std::int64_t> tokens(6);
  {
    std::vector<std::jthread> threads;
    for (std::int64_t& count : tokens) {
      threads.emplace_back([&] { count = open_corpus(options, *tokenizer, folder / "cache")->num_tokens(); });
    }
  }
  EXPECT_EQ(tokens, std::vector<std::int64_t>(6, 100000));
  EXPECT_EQ(token_files(folder).size(), 1U);
}

TEST(TokenCorpus, ABrokenCacheIsMadeAnew) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  SourceOptions options;
  options.paths = {folder.write("a.txt", "some text")};
  open_corpus(options, *tokenizer, folder / "cache");
  const auto path = token_files(folder).at(0);
  const std::string good = read_file(path);
  for (std::size_t cut = 0; cut < good.size(); cut += 7) {
    write_file_atomically(path, good.substr(0, cut));
    ASSERT_EQ(open_corpus(options, *tokenizer, folder / "cache")->num_tokens(), 9) << cut;
    ASSERT_EQ(read_file(path), good);
  }
}

TEST(TokenFile, SaysWhatIsBroken) {
  const Folder folder;
  test::make_corpus(folder, {{1, 2, 3}, {4, 5}}, 100);
  const std::string good = read_file(folder / "corpus.tokens");
  ASSERT_EQ(good.size(), 16U + 24 + 96);
  const auto open = [&](const std::string& bytes, std::uint64_t key = 1) {
    return test::message_of([&] { TokenFile(folder.write("bad.tokens", bytes), key); });
  };
  // The trailer changed by a program that also mends the hash: nothing in it is believed unseen.
  const auto with = [&](auto change) {
    TokenFileTrailer trailer;
    std::memcpy(&trailer, good.data() + good.size() - 96, 96);
    change(trailer);
    trailer.hash = trailer.own_hash();
    return open(good.substr(0, good.size() - 96) + std::string(reinterpret_cast<const char*>(&trailer), 96));
  };
  EXPECT_THAT_SAYS(open(""), "bad.tokens: 0 bytes are too few");
  EXPECT_THAT_SAYS(open(good.substr(8)), "do not fit");
  EXPECT_THAT_SAYS(open(good.substr(0, good.size() - 8)), "the end of the file is corrupt");
  EXPECT_THAT_SAYS(open(good, 2), "made from other text");
  EXPECT_THAT_SAYS(with([](auto& t) { t.version = 1; }), "the file has format version 1; Rhea reads version 3");
  EXPECT_THAT_SAYS(with([](auto& t) { t.num_tokens = UINT64_MAX / 2; }), "do not fit");
  EXPECT_THAT_SAYS(with([](auto& t) { t.num_tokens = t.num_targets = 6; }), "document boundaries are corrupt");
  EXPECT_THAT_SAYS(with([](auto& t) { t.num_documents = UINT64_MAX / 8 + 2; }), "do not fit");
  EXPECT_THAT_SAYS(with([](auto& t) { t.bytes_per_token = 0; }), "do not fit");
  EXPECT_THAT_SAYS(with([](auto& t) { t.num_targets = 4; }), "do not fit");  // a section of targets that is not there
  EXPECT_THAT_SAYS(with([](auto& t) { t.num_targets = 6; }), "do not fit");
  std::string bounds = good;
  bounds[16 + 8] = 100;  // the second document begins behind the end
  EXPECT_THAT_SAYS(open(bounds), "the document boundaries are corrupt");
  TokenFileTrailer trailer;
  std::memcpy(&trailer, good.data() + good.size() - 96, 96);
  trailer.bounds_hash = hash_name(std::string_view(bounds).substr(16, 24));
  trailer.hash = trailer.own_hash();
  std::memcpy(bounds.data() + bounds.size() - 96, &trailer, 96);
  EXPECT_THAT_SAYS(open(bounds), "must ascend");
}

TEST(TokenFile, WideIdsAreKept) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{1, 70000, 3}, {}, {4}}, 100000);
  EXPECT_EQ(corpus->num_documents(), 2) << "empty documents are left out";
  std::vector<std::int64_t> ids(2);
  corpus->tokens(0).copy(1, ids);
  EXPECT_EQ(ids, (std::vector<std::int64_t>{70000, 3}));
}

std::vector<std::vector<std::uint8_t>> targets_of(const TokenCorpus& corpus) {
  std::vector<std::vector<std::uint8_t>> targets;
  for (std::int64_t i = 0; i < corpus.num_documents(); ++i) {
    auto& of_document = targets.emplace_back();
    for (std::int64_t token = 0; token < corpus.length(i); ++token) {
      of_document.push_back(corpus.targets(i)[token] ? 1 : 0);
    }
  }
  return targets;
}

TEST(TokenFile, TargetsAreKept) {
  // The first masked token at every place in a byte, and none at all; more of a document with and without a mask.
  for (std::size_t masked = 0; masked <= 20; ++masked) {
    const Folder folder;
    const Documents documents = {std::vector<std::int32_t>(5, 7), std::vector<std::int32_t>(15, 8)};
    test::Targets targets = {std::vector<std::uint8_t>(5, 1), std::vector<std::uint8_t>(15, 1)};
    if (masked < 20) {
      targets[masked < 5 ? 0 : 1][masked < 5 ? masked : masked - 5] = 0;
    }
    const auto corpus = test::make_corpus(folder, documents, 100, targets);
    EXPECT_EQ(targets_of(*corpus), targets) << masked;
    EXPECT_EQ(corpus->num_targets(), masked < 20 ? 19 : 20);
    EXPECT_EQ(read_file(folder / "corpus.tokens").size(), 40U + 24 + (masked < 20 ? 8 : 0) + 96) << "no section without need";
  }
}

TEST(TokenFile, BrokenMarksAreNamed) {
  const Folder folder;
  test::make_corpus(folder, {{1, 2, 3}, {4, 5}}, 100, {{1, 0, 1}, {1, 1}});
  std::string bytes = read_file(folder / "corpus.tokens");
  bytes[16 + 24] ^= 2;  // token 1 becomes a target
  EXPECT_SAYS(TokenFile(folder.write("bad.tokens", bytes), 1), "bad.tokens: the loss mask is corrupt");
}

TEST(TokenCorpus, OtherTargetsAreOtherData) {
  const Folder folder;
  const Documents documents = {{1, 2, 3}, {4, 5}};
  const auto fingerprint = [&](const test::Targets& targets) {
    return test::make_corpus(folder, documents, 100, targets)->fingerprint();
  };
  EXPECT_NE(fingerprint({{1, 0, 1}, {1, 1}}), fingerprint({{1, 1, 0}, {1, 1}}));
  EXPECT_EQ(fingerprint({{1, 1, 1}, {1, 1}}), fingerprint({}));
}

TEST(TokenFile, MaskedAndUnmaskedPartsJoin) {
  const Folder folder;
  TokenFileWriter writer(folder / "a.tokens", 100, 1);
  const std::vector<std::int32_t> ids = {1, 2, 3};
  const std::vector<std::uint8_t> targets = {0, 1, 0};
  writer.append(ids, {});
  writer.append(ids, targets);
  writer.append(ids, {});
  writer.close();
  std::vector<std::unique_ptr<const TokenFile>> files;
  files.push_back(std::make_unique<const TokenFile>(folder / "a.tokens", 1));
  const TokenCorpus corpus("a", 100, std::move(files));
  EXPECT_EQ(targets_of(corpus), (test::Targets{{1, 1, 1, 0, 1, 0, 1, 1, 1}}));
  EXPECT_THROW(writer.append(ids, std::span(targets).first(2)), std::logic_error);
}

TEST(TokenCorpus, NothingToTrainOnIsNamed) {
  const Folder folder;
  EXPECT_SAYS(test::make_corpus(folder, {{1, 2}}, 100, {{0, 0}}), "corpus: none of the 2 tokens is a target to train on");
}

TEST(TokenCorpus, ShardsAreMapped) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);  // BOS 0, EOS 1
  folder.write("s/a.bin", shard({20240520, 1, 7}, {1, 10, 11, 1, 0, 12, 1}));
  folder.write("s/b.bin", shard({20240520, 1, 2}, {13, 14}));
  folder.write("s/c.bin", wide_shard({20240801, 7, 3}, {0, 70000, 15}));
  const auto corpus = open_corpus({.paths = {folder / "s"}}, *tokenizer, folder / "cache");
  ASSERT_EQ(corpus->num_documents(), 4);
  EXPECT_EQ(corpus->num_tokens(), 7);
  const auto ids = [&](std::int64_t document) {
    std::vector<std::int64_t> out(static_cast<std::size_t>(corpus->length(document)));
    corpus->tokens(document).copy(0, out);
    return out;
  };
  EXPECT_EQ(ids(0), (std::vector<std::int64_t>{10, 11}));
  EXPECT_EQ(ids(1), (std::vector<std::int64_t>{12}));
  EXPECT_EQ(ids(2), (std::vector<std::int64_t>{13, 14}));
  EXPECT_EQ(ids(3), (std::vector<std::int64_t>{70000, 15}));
}

TEST(TokenCorpus, BrokenShardsAreNamed) {
  const Folder folder;
  const auto open = [&](const std::string& bytes) {
    return test::message_of([&] { open_llmc_shard(folder.write("a.bin", bytes), {}); });
  };
  EXPECT_THAT_SAYS(open(""), "a.bin: the file has 0 bytes");
  EXPECT_THAT_SAYS(open(shard({7}, {})), "not one of llm.c's token shards: the file begins with the number 7");
  EXPECT_THAT_SAYS(open(shard({20240520, 2, 1}, {1})), "version 2");
  EXPECT_THAT_SAYS(open(shard({20240520, 1, 2000000000}, {1, 2})), "the header says 2000000000 tokens");
  EXPECT_THAT_SAYS(open(shard({20240520, 1, -5}, {1, 2})), "-5 tokens");
  EXPECT_THAT_SAYS(open(shard({20240520, 1, 1}, {1}) + "x"), "cut short or corrupt");
}

TEST(TokenCorpus, EmptyDataIsNamed) {
  const Folder folder;
  const auto tokenizer = byte_tokenizer(folder);
  const std::string path = folder.write("a.txt", "");
  EXPECT_SAYS(open_corpus({.paths = {path}}, *tokenizer, folder / "cache"), path + ": the dataset is empty");
  EXPECT_SAYS(find_or_train_tokenizer({}, {.paths = {folder.write("a.bin", "x")}}, folder / "cache"), "cannot train a tokenizer");
}

TEST(BuildTokenizer, TrainsOnceAndKeepsIt) {
  const Folder folder;
  SourceOptions sources;
  sources.paths = {folder.write("a.txt", "low lower lowest low low")};
  const auto build = [&](std::int64_t vocab_size) {
    return load_tokenizer(find_or_train_tokenizer(vocab_size, sources, folder / "cache"));
  };
  const auto tokenizer = build(260);
  EXPECT_EQ(tokenizer->vocab_size(), 260);
  EXPECT_EQ(tokenizer->bos_id(), 0);
  EXPECT_EQ(tokenizer->eos_id(), 1);
  EXPECT_EQ(build(260)->hash(), tokenizer->hash());
  EXPECT_NE(build(261)->hash(), tokenizer->hash());
}

}  // namespace
}  // namespace rhea
