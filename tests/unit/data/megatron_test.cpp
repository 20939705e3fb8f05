// Data sets as Megatron-LM writes them: NAME.bin with NAME.idx.
#include "rhea/data/loader/data_loader.h"
#include "rhea/data/token_files/token_cache.h"
#include "tests/unit/data/fixtures.h"

#include <algorithm>

namespace rhea {
namespace {

using test::byte_tokenizer;
using test::Documents;
using test::Folder;

template <class Number>
std::string bytes_of(const std::vector<Number>& numbers) {
  return {reinterpret_cast<const char*>(numbers.data()), numbers.size() * sizeof(Number)};
}

// What an index says, to be written as Megatron's IndexedDatasetBuilder does.
struct Index {
  std::string magic = std::string("MMIDIDX\0\0", 9);
  std::uint64_t version = 1;
  std::uint8_t dtype = 8;
  std::vector<std::int32_t> lengths;
  std::vector<std::int64_t> pointers, documents;

  std::string written() const {
    return magic + bytes_of<std::uint64_t>({version}) + std::string(1, static_cast<char>(dtype)) +
           bytes_of<std::uint64_t>({lengths.size(), documents.size()}) + bytes_of(lengths) + bytes_of(pointers) +
           bytes_of(documents);
  }
};

class Megatron : public ::testing::Test {
 protected:
  Megatron() {
    index_.lengths = {3, 2, 1, 4};
    index_.pointers = {0, 6, 10, 12};
    index_.documents = {0, 2, 2, 3, 4};
    ids_ = {10, 11, 12, 13, 1, 1, 0, 14, 1, 1};
    write();
  }

  void write() {
    folder_.write("set/data.idx", index_.written());
    folder_.write("set/data.bin",
                  index_.dtype == 4 ? bytes_of(std::vector<std::int32_t>(ids_.begin(), ids_.end())) : bytes_of(ids_));
  }

  Documents documents(const std::string& path) {
    const auto corpus = open_corpus({.paths = {folder_ / path}}, *tokenizer_, folder_ / "cache");
    Documents all;
    for (std::int64_t i = 0; i < corpus->num_documents(); ++i) {
      std::vector<std::int64_t> ids(static_cast<std::size_t>(corpus->length(i)));
      corpus->tokens(i).copy(0, ids);
      all.emplace_back(ids.begin(), ids.end());
    }
    return all;
  }

  // With the index changed.
  std::string message_of(const std::function<void(Index&)>& change) {
    Index index = index_;
    change(index);
    folder_.write("set/data.idx", index.written());
    return test::message_of([&] { documents("set/data.bin"); });
  }

  Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_ = byte_tokenizer(folder_);
  Index index_;
  std::vector<std::uint16_t> ids_;
};

TEST_F(Megatron, DocumentsAreThoseOfTheIndexWithoutSeparatorsAround) {
  // Sequences of one document join; one separator at each end goes; an empty document, and one of a separator only, are none.
  const Documents expected = {{10, 11, 12, 13}, {14, 1}};
  EXPECT_EQ(documents("set/data.bin"), expected);
  EXPECT_EQ(documents("set"), expected) << "the index is no text";
  EXPECT_EQ(documents("set/data.*"), expected);
  EXPECT_EQ(documents("set/data.idx"), expected);
}

TEST_F(Megatron, WideTokensAreRead) {
  index_.dtype = 4;
  std::transform(index_.pointers.begin(), index_.pointers.end(), index_.pointers.begin(),
                 [](auto pointer) { return 2 * pointer; });
  write();
  EXPECT_EQ(documents("set"), (Documents{{10, 11, 12, 13}, {14, 1}}));
}

TEST_F(Megatron, NegativeIdsAreRefusedWhenRead) {
  index_.dtype = 4;
  index_.lengths = {2};
  index_.pointers = {0};
  index_.documents = {0, 1};
  folder_.write("set/data.idx", index_.written());
  folder_.write("set/data.bin", bytes_of<std::int32_t>({10, -7}));
  DataLoaderOptions options;
  options.seq_len = 2;
  DataLoader loader(open_corpus({.paths = {folder_ / "set"}}, *tokenizer_, folder_ / "cache"), options);
  EXPECT_SAYS(loader.next_step(), "has token 4294967289, but the tokenizer's vocabulary ends at 257");
}

TEST_F(Megatron, BrokenIndexesAreNamed) {
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.magic[0] = 'X'; }), "set/data.idx: not the index of a Megatron dataset");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.version = 2; }), "the Megatron index has version 2; Rhea reads version 1");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.dtype = 7; }),
                   "the tokens have type 7 (float32); expected 4 (int32) or 8 (uint16)");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.dtype = 255; }), "the tokens have type 255 (unknown)");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.documents.back() = 3; }), "the documents do not cover all sequences");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.documents = {}; }), "the documents do not cover all sequences");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.documents[1] = 3; }),
                   "document 1 begins at sequence 3 and ends at sequence 2 of 4");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.documents[1] = INT64_MAX; }), "of 4");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.documents[1] = -1; }),
                   "document 0 begins at sequence 0 and ends at sequence -1 of 4");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.lengths[3] = 5; }),
                   "sequence 3 (5 tokens from byte 12) does not fit into the .bin file of 20 bytes");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.lengths[0] = -1; }), "sequence 0 (-1 tokens");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.pointers[0] = -2; }), "from byte -2");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.pointers[1] = 7; }), "from byte 7");
  EXPECT_THAT_SAYS(message_of([](auto& i) { i.pointers[1] = 8; }),
                   "sequences 0 and 1 belong to one document, but do not follow each other");
  const std::string whole = index_.written();
  for (std::size_t size = 0; size < whole.size(); size += 5) {
    folder_.write("set/data.idx", whole.substr(0, size));
    EXPECT_SAYS(documents("set"), "set/data.idx: ");
  }
  std::string absurd = whole;
  std::fill(absurd.begin() + 18, absurd.begin() + 34, '\xFF');
  folder_.write("set/data.idx", absurd);
  EXPECT_SAYS(documents("set"), "too many for a file of");
  std::filesystem::remove(folder_ / "set/data.bin");
  EXPECT_SAYS(documents("set"),
              "data.idx: this is the index of a Megatron dataset, but the .bin file of the same name is missing");
}

}  // namespace
}  // namespace rhea
