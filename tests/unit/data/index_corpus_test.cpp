#include "rhea/data/token_files/token_cache.h"

#include "rhea/data/loader/data_loader.h"
#include "rhea/data/loader/split.h"
#include "rhea/data/loader/token_hash.h"
#include "tests/unit/data/fixtures.h"

#include <numeric>

namespace rhea::test {
namespace {

using Indices = std::vector<std::int64_t>;

// Checkpoints of release 0.3.0 describe this file.
Corpora written_indices(const Folder& folder, std::int32_t examples) {
  TokenFileWriter writer(folder / "indices", examples, /*key=*/0);
  for (std::int32_t index = 0; index < examples; ++index) {
    writer.append({&index, 1}, {});
    writer.end_document();
  }
  writer.close();
  std::vector<std::unique_ptr<const TokenFile>> files;
  files.push_back(std::make_unique<const TokenFile>(folder / "indices", /*key=*/0));
  return {std::make_shared<const TokenCorpus>("the examples", examples, std::move(files))};
}

DataLoaderOptions index_options(Split split, double share) {
  return {.local_batch_size = 4,
          .microbatches = 3,
          .seq_len = 1,
          .shuffle = split != Split::kHeldOut,
          .epochs = 1,
          .document_mask = true,
          .packing = Packing::kNone,
          .bos_id = std::nullopt,
          .eos_id = 0,
          .split = split,
          .held_out_share = share};
}

// Returns the examples of the next step, and none after the last.
Indices take_indices(DataLoader& loader) {
  Indices indices;
  for (const Batch& batch : loader.next_step().value_or(std::vector<Batch>())) {
    for (std::size_t row = 0; row < batch.examples.size(); ++row) {
      indices.push_back(batch.examples[row].document);
      EXPECT_EQ(batch.tokens[row], indices.back());
    }
  }
  return indices;
}

void expect_same_loaders(const Corpora& found, const Corpora& expected, const DataLoaderOptions& options) {
  DataLoader loader(found, options);
  DataLoader reference(expected, options);
  EXPECT_EQ(loader.position().stream, reference.position().stream);
  EXPECT_EQ(loader.steps_left(), reference.steps_left());
  for (int step = 0; step < 100; ++step) {
    ASSERT_EQ(take_indices(loader), take_indices(reference));
  }
}

TEST(IndexCorpus, ActsAsTheFileOfItsNumbers) {
  for (const std::int32_t examples : {10, 300, 65536, 65537}) {  // the last one needs four bytes per token
    const Folder folder;
    const Corpora file = written_indices(folder, examples);
    const Corpora range = {open_index_corpus(examples, folder / "cache")};
    EXPECT_EQ(range[0]->fingerprint(), file[0]->fingerprint());
    EXPECT_EQ(hash_of_tokens(range), hash_of_tokens(file));
    EXPECT_EQ(hash_of_columns(range), hash_of_columns(file));
    EXPECT_EQ(document_hash(*range[0], examples - 1), document_hash(*file[0], examples - 1));
    for (const Split split : {Split::kAll, Split::kTraining, Split::kHeldOut}) {
      expect_same_loaders(range, file, index_options(split, 0.1));
    }
    EXPECT_FALSE(std::filesystem::exists(folder / "cache"));
  }
}

TEST(IndexCorpus, HasTheHashesThatARunOfTheReleaseRecorded) {
  const Folder folder;
  const Corpora range = {open_index_corpus(20'000'000, folder.path())};  // beyond three bytes
  EXPECT_EQ(range[0]->fingerprint(), 0xa46a1656b9184ee5);
  EXPECT_EQ(hash_of_tokens(range), 0x016b1b859be72496U);
  std::uintmax_t bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder.path())) {
    bytes += entry.is_regular_file() ? entry.file_size() : 0;
  }
  EXPECT_LT(bytes, 100'000U);
}

TEST(IndexCorpus, ValidationSkipsToEachHeldOutExample) {
  const Folder folder;
  const auto range = open_index_corpus(100'000, folder.path());
  for (const double share : {1e-9, 0.02, 0.7}) {  // one example, two windows, and too many to list
    const CorpusSplit split(range, {.split = Split::kHeldOut, .held_out_share = share});
    Indices expected(range->num_documents());
    std::iota(expected.begin(), expected.end(), 0);
    std::erase_if(expected, [&split](std::int64_t index) { return !split.contains(index); });
    DataLoader loader(range, index_options(Split::kHeldOut, share));
    Indices found;
    for (Indices step = take_indices(loader); !step.empty(); step = take_indices(loader)) {
      found.insert(found.end(), step.begin(), step.end());
    }
    EXPECT_EQ(found, expected);
    EXPECT_EQ(CorpusSplit(range, {.split = Split::kTraining, .held_out_share = share}).num_documents(),
              100'000 - std::ssize(expected));
  }
}

TEST(IndexCorpus, AnnouncesTheNextStepWithoutMoving) {
  const Folder folder;
  DataLoaderOptions options = index_options(Split::kTraining, 0.1);
  options.world = options.epochs = 2;
  options.rank = 1;
  DataLoader loader(open_index_corpus(100, folder.path()), options);
  DataLoader reference(loader.corpora(), options);
  while (loader.steps_left() > 0) {
    const Indices expected = take_indices(reference);
    EXPECT_EQ(loader.next_documents(), expected);
    EXPECT_EQ(loader.next_documents(), expected);
    EXPECT_EQ(take_indices(loader), expected);
    EXPECT_EQ(loader.position().rows, reference.position().rows);
  }
  EXPECT_TRUE(loader.next_documents().empty());
}

TEST(IndexCorpus, AnnouncesSkippedMicrobatchesToo) {
  const Folder folder;
  DataLoader loader(open_index_corpus(100, folder.path()), index_options(Split::kAll, 0));
  const Indices whole = loader.next_documents();
  loader.skip_microbatches({true, false, true});
  ASSERT_EQ(whole.size(), 12U);
  EXPECT_EQ(loader.next_documents(), whole);
  EXPECT_EQ(take_indices(loader), Indices(whole.begin() + 4, whole.begin() + 8));
}

}  // namespace
}  // namespace rhea::test
