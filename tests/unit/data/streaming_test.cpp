#include "rhea/data/loader/data_loader.h"
#include "rhea/data/streaming/file_stream.h"
#include "tests/unit/data/fixtures.h"

#include <algorithm>

namespace rhea {
namespace {

using Sequences = std::vector<std::vector<std::int64_t>>;

DataLoaderOptions options_of(std::int64_t epochs, Packing packing = Packing::kConcat) {
  DataLoaderOptions options;
  options.local_batch_size = 2;
  options.epochs = epochs;
  options.packing = packing;
  options.document_mask = packing != Packing::kConcat;
  return options;
}

class Streaming : public testing::Test {
 protected:
  static constexpr int kFiles = 70;

  Streaming() {
    for (int file = 0; file < kFiles; ++file) {
      std::string lines;
      for (int i = 0; i < file % 5; ++i) {  // some files are empty
        texts_.push_back(fmt::format("document {} of file {}{}", i, file, std::string(file % 7, '!')));
        lines += fmt::format("{{\"text\": \"{}\"}}\n", texts_.back());
      }
      folder_.write(fmt::format("data/{:02}.jsonl", file), lines);
    }
  }

  [[nodiscard]] std::unique_ptr<DataLoader> open(DataLoaderOptions options, int streams = 1) const {
    const StreamOptions stream{.sources = {.paths = {folder_ / "data"}}, .cache_folder = folder_ / "cache", .window_bytes = 1000};
    options.seq_len = 48;
    options.bos_id = 0;
    options.eos_id = 1;
    return std::make_unique<DataLoader>(FileStreams(streams, std::make_shared<const FileStream>(stream, *tokenizer_)), options);
  }

  static Sequences labels_of(DataLoader& loader, int steps = 1000) {
    Sequences sequences;
    for (int step = 0; step < steps; ++step) {
      for (const Batch& batch : loader.next_step().value_or(std::vector<Batch>())) {
        for (auto row = batch.labels.begin(); row != batch.labels.end(); row += batch.seq_len) {
          sequences.emplace_back(row, row + batch.seq_len);
        }
      }
    }
    return sequences;
  }

  // Of sequences with whole documents.
  [[nodiscard]] std::vector<std::string> texts_in(const Sequences& sequences) const {
    std::vector<std::string> texts;
    std::vector<std::int32_t> ids;
    for (const auto& sequence : sequences) {
      for (const std::int64_t label : sequence) {
        if (label == 1) {
          texts.push_back(tokenizer_->decode(std::exchange(ids, {})));
        } else if (label > 1) {
          ids.push_back(static_cast<std::int32_t>(label));
        }
      }
    }
    return texts;
  }

  [[nodiscard]] const std::vector<std::string>& texts() const { return texts_; }

 private:
  test::Folder folder_;
  std::unique_ptr<Tokenizer> tokenizer_ = test::byte_tokenizer(folder_);
  std::vector<std::string> texts_;
};

TEST_F(Streaming, EveryDocumentOccursOncePerEpoch) {
  const auto found = texts_in(labels_of(*open(options_of(2, Packing::kBestFit))));
  ASSERT_EQ(found.size(), 2 * texts().size());
  const std::vector first(found.begin(), found.begin() + std::ssize(texts()));
  const std::vector second(found.begin() + std::ssize(texts()), found.end());
  EXPECT_TRUE(std::ranges::is_permutation(first, texts()));
  EXPECT_TRUE(std::ranges::is_permutation(second, texts()));
  EXPECT_NE(first, second);
}

TEST_F(Streaming, WithoutShufflingDocumentsKeepTheirOrder) {
  DataLoaderOptions options = options_of(1);
  options.shuffle = false;
  EXPECT_EQ(texts_in(labels_of(*open(options))), texts());
}

TEST_F(Streaming, ResumesAnywhereOnOtherRanks) {
  DataLoaderOptions mixture = options_of(1);
  mixture.weights = {3, 1};
  for (const DataLoaderOptions& options : {options_of(2), options_of(2, Packing::kFirstFit), mixture}) {
    const int streams = options.weights.empty() ? 1 : 2;
    const Sequences all = labels_of(*open(options, streams));
    const auto running = open(options, streams);
    DataLoaderOptions second_of_two = options;
    second_of_two.local_batch_size = 1;
    second_of_two.rank = 1;
    second_of_two.world = 2;
    const auto resumed = open(second_of_two, streams);
    for (std::size_t row = 0; row < all.size(); row += 2) {
      resumed->seek(data_position_from_json(to_json(running->position())));
      ASSERT_EQ(labels_of(*resumed, 1), Sequences{all[row + 1]}) << row;
      ASSERT_TRUE(running->next_step());
    }
    resumed->seek(running->position());
    EXPECT_FALSE(resumed->next_step());
  }
}

TEST(StreamedFile, StaysWholeForAPositionFromBeforeSlices) {
  const test::Folder folder;
  const auto tokenizer = test::byte_tokenizer(folder);
  const std::string record = fmt::format("{{\"text\": \"some words\"{:100000}}}\n", "");
  std::string lines;
  for (int i = 0; i < 10; ++i) {
    lines += record;
  }
  const StreamOptions stream{
      .sources = {.paths = {folder.write("a.jsonl", lines)}}, .cache_folder = folder / "cache", .window_bytes = 1};
  DataLoaderOptions options = options_of(1, Packing::kNone);
  options.seq_len = 48;
  DataLoader loader(FileStreams{std::make_shared<const FileStream>(stream, *tokenizer)}, options);
  DataPosition earlier = loader.position();
  earlier.revisions.clear();
  ASSERT_TRUE(loader.next_step());
  EXPECT_EQ(loader.position().corpora.front().window, 1);
  loader.seek(earlier);
  ASSERT_TRUE(loader.next_step());
  EXPECT_EQ(loader.position().corpora.front().window, 0);
  EXPECT_TRUE(loader.position().revisions.empty());
}

}  // namespace
}  // namespace rhea
