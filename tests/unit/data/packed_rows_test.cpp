// Rows of whole documents, by examples. Random cases are in rows_property_test.cpp.
#include "rhea/data/loader/data_loader.h"
#include "tests/unit/data/fixtures.h"
#include "tests/unit/data/rows.h"

namespace rhea {
namespace {

using test::Documents;
using test::Folder;
using test::global_rows;
using test::kAllSteps;
using test::kVocab;
using test::Row;
using Ids = std::vector<std::int64_t>;
using Starts = std::vector<std::int32_t>;

constexpr std::int64_t kNone = kIgnoredLabel;

DataLoaderOptions packed(Packing packing, std::int64_t seq_len) {
  DataLoaderOptions options;
  options.packing = packing;
  options.seq_len = seq_len;
  options.document_mask = true;
  options.shuffle = false;
  options.local_batch_size = 1;
  options.epochs = 1;
  return options;
}

TEST(PackedRows, DocumentsAreWholeAndPredictOnlyThemselves) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11, 12}, {20, 21, 22, 23, 24, 25, 26}, {30, 31}, {40}}, kVocab);
  const auto rows = global_rows(corpus, packed(Packing::kFirstFit, 6), kAllSteps);
  ASSERT_EQ(rows.size(), 2U);
  // Two and one targets share a row; the rest is padding, a document of its own.
  EXPECT_EQ(rows[0], (Row{{10, 11, 30, 0, 0, 0}, {11, 12, 31, kNone, kNone, kNone}, {0, 0, 2, 3, 3, 3}}));
  // seq_len + 1 tokens fit exactly. The document of one token has no target.
  EXPECT_EQ(rows[1], (Row{{20, 21, 22, 23, 24, 25}, {21, 22, 23, 24, 25, 26}, {0, 0, 0, 0, 0, 0}}));
}

TEST(PackedRows, GreedyPackingKnowsItsStepsThoughEpochsDiffer) {
  const Folder folder;
  Documents documents;
  for (int i = 0; i < 40; ++i) {
    documents.emplace_back(5 + (i * 7 % 23), 10 + i);
  }
  const auto corpus = test::make_corpus(folder, documents, kVocab);
  DataLoaderOptions options = packed(Packing::kGreedy, 32);
  options.shuffle = true;
  options.epochs = 7;
  bool epochs_differ = false;
  for (options.seed = 0; options.seed < 5; ++options.seed) {
    const std::int64_t steps = std::ssize(global_rows(corpus, options, kAllSteps));
    EXPECT_EQ(DataLoader(corpus, options).steps_left(), steps);
    epochs_differ = epochs_differ || steps % options.epochs != 0;
  }
  EXPECT_TRUE(epochs_differ);
}

TEST(PackedRows, FramingAndMasksHold) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11}, {20, 21}}, kVocab, {{0, 1}, {1, 0}});
  DataLoaderOptions options = packed(Packing::kBestFit, 8);
  options.bos_id = 1;
  options.eos_id = 2;
  const auto rows = global_rows(corpus, options, kAllSteps);
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].tokens, (Ids{1, 10, 11, 1, 20, 21, 2, 2}));
  EXPECT_EQ(rows[0].labels, (Ids{kNone, 11, 2, 20, kNone, kNone, kNone, kNone}));
  EXPECT_EQ(rows[0].starts, (Starts{0, 0, 0, 3, 3, 3, 6, 6}));
}

TEST(PackedRows, OverlongDocumentsAreSplitTruncatedOrDropped) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11, 12, 13, 14, 15, 16, 17}, {20, 21}}, kVocab);
  DataLoaderOptions options = packed(Packing::kFirstFit, 3);
  auto rows = global_rows(corpus, options, kAllSteps);
  ASSERT_EQ(rows.size(), 3U);
  EXPECT_EQ(rows[0].labels, (Ids{11, 12, 13}));
  EXPECT_EQ(rows[1].tokens, (Ids{13, 14, 15})) << "pieces share a token, so that each is a target once";
  EXPECT_EQ(rows[1].labels, (Ids{14, 15, 16}));
  EXPECT_EQ(rows[2].labels, (Ids{17, 21, kNone}));
  EXPECT_EQ(rows[2].starts, (Starts{0, 1, 2}));
  EXPECT_EQ(DataLoader(corpus, options).packing_summary(),
            "11.11 % of the first 3 sequences is padding; 1 of 2 documents (50.00 %) are longer than a sequence and split: "
            "a later piece is trained on without what the earlier ones say (dataset.overlong)");
  options.overlong = Overlong::kTruncate;
  rows = global_rows(corpus, options, kAllSteps);
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[0].labels, (Ids{11, 12, 13}));
  EXPECT_EQ(rows[1].labels, (Ids{21, kNone, kNone}));
  EXPECT_EQ(DataLoader(corpus, options).packing_summary(),
            "33.33 % of the first 2 sequences is padding; 1 of 2 documents (50.00 %) are longer than a sequence and truncated, "
            "which leaves "
            "out 50.00 % of the targets");
  options.overlong = Overlong::kDrop;
  rows = global_rows(corpus, options, kAllSteps);
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].labels, (Ids{21, kNone, kNone}));
  EXPECT_EQ(DataLoader(corpus, options).packing_summary(),
            "66.67 % of the first 1 sequences is padding; 1 of 2 documents (50.00 %) are longer than a sequence and dropped, "
            "which leaves "
            "out 87.50 % of the targets");
  options.seq_len = 7;
  EXPECT_EQ(DataLoader(corpus, options).packing_summary(),
            "42.86 % of the first 2 sequences is padding; every document fits into a sequence");
}

TEST(PackedRows, ShufflingMixesTheRowsOfAWindow) {
  const Folder folder;
  Documents documents = test::distinct_documents(400, 3, 30);
  const auto corpus = test::make_corpus(folder, documents, kVocab);
  DataLoaderOptions options = packed(Packing::kBestFit, 64);
  const auto padding_of = [](const std::vector<Row>& rows, std::size_t first, std::size_t last) {
    std::int64_t count = 0;
    for (std::size_t i = first; i < last; ++i) {
      count += std::count(rows[i].tokens.begin(), rows[i].tokens.end(), 0);
    }
    return count;
  };
  const auto in_order = global_rows(corpus, options, kAllSteps);
  EXPECT_EQ(padding_of(in_order, 0, in_order.size() - 1), 0) << "best fit leaves the gap to the last row";
  options.shuffle = true;
  const auto shuffled = global_rows(corpus, options, kAllSteps);
  ASSERT_EQ(shuffled.size(), in_order.size());
  options.seed = 1;
  EXPECT_NE(global_rows(corpus, options, kAllSteps), shuffled);
  options.epochs = 2;
  const auto epochs = global_rows(corpus, options, kAllSteps);
  EXPECT_NE(std::vector<Row>(epochs.begin(), epochs.begin() + 3), std::vector<Row>(epochs.end() - 3, epochs.end()));
}

TEST(PackedRows, RowsOfOtherRanksAreNotRead) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11, 12}, {20, 500, 22}}, 400);
  DataLoaderOptions options = packed(Packing::kFirstFit, 2);
  options.world = 2;
  EXPECT_TRUE(DataLoader(corpus, options).next_step());
  options.rank = 1;
  EXPECT_SAYS(DataLoader(corpus, options).next_step(), "document 1 has token 500");
}

TEST(PackedRows, MoreEpochsGoOn) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, test::distinct_documents(20, 5, 9), kVocab);
  DataLoaderOptions options = packed(Packing::kBestFit, 16);
  options.shuffle = true;
  options.packing_window = 2;
  std::vector<DataPosition> positions;
  auto rows = global_rows(corpus, options, kAllSteps, &positions);
  EXPECT_TRUE(global_rows(corpus, options, kAllSteps, nullptr, &positions.back()).empty()) << "the end stays the end";
  options.epochs = 2;
  const auto more = global_rows(corpus, options, kAllSteps, nullptr, &positions.back());
  rows.insert(rows.end(), more.begin(), more.end());
  EXPECT_EQ(global_rows(corpus, options, kAllSteps), rows);
}

TEST(PackedRows, RefusesWhatCannotBe) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11, 12, 13}, {20}}, kVocab);
  const auto with = [&](auto change) {
    DataLoaderOptions options = packed(Packing::kBestFit, 2);
    change(options);
    return test::message_of([&] { DataLoader loader(corpus, options); });
  };
  EXPECT_THAT_SAYS(with([](auto& o) { o.document_mask = false; }), "packing=best_fit need document_mask=true");
  EXPECT_THAT_SAYS(with([](auto& o) { o.packing_window = 0; }), "packing_window is 0");
  EXPECT_THAT_SAYS(with([](auto& o) {
                     o.packing = Packing::kConcat;
                     o.overlong = Overlong::kDrop;
                   }),
                   "packing=concat needs overlong=split");
  EXPECT_THAT_SAYS(with([](auto& o) { o.overlong = Overlong::kDrop; }),
                   "no target is left to train on in sequences of 2 tokens. 1 of 2");
}

TEST(PackedRows, PiecesThatAreOnlyReadAreLeftOut) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11, 12, 13, 14}, {20, 21, 22}}, kVocab, {{0, 0, 0, 0, 1}, {0, 1, 0}});
  DataLoaderOptions options = packed(Packing::kBestFit, 2);
  options.shuffle = false;
  options.epochs = 1;
  const auto rows = test::global_rows({corpus}, options, test::kAllSteps);
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[0].tokens, (std::vector<std::int64_t>{12, 13}));
  EXPECT_EQ(rows[0].labels, (std::vector<std::int64_t>{kIgnoredLabel, 14}));
  EXPECT_EQ(rows[1].tokens, (std::vector<std::int64_t>{20, 21}));
}

TEST(PackedRows, RefusesRowsOfWhichNothingIsToBeTrainedOn) {
  // The only target is cut off, or is in a document that is left out.
  const Folder folder;
  const auto corpus = test::make_corpus(folder, {{10, 11, 12, 13, 14}, {20, 21}}, kVocab, {{0, 0, 0, 0, 1}, {0, 0}});
  DataLoaderOptions options = packed(Packing::kBestFit, 2);
  EXPECT_EQ(test::message_of_or_empty([&] { DataLoader loader(corpus, options); }), "");
  for (const Overlong overlong : {Overlong::kTruncate, Overlong::kDrop}) {
    options.overlong = overlong;
    EXPECT_SAYS(DataLoader(corpus, options),
                "no target is left to train on in sequences of 2 tokens. 1 of 2 documents are longer");
  }
}

TEST(PackedRows, RefusesForeignPositions) {
  const Folder folder;
  const auto corpus = test::make_corpus(folder, test::distinct_documents(9, 5, 20), kVocab);
  DataLoaderOptions options = packed(Packing::kBestFit, 8);
  DataLoader loader(corpus, options);
  loader.next_step();
  const DataPosition position = loader.position();
  for (const auto& change : std::vector<std::function<void(DataLoaderOptions&)>>{
           [](auto& o) { o.packing = Packing::kFirstFit; }, [](auto& o) { o.packing = Packing::kConcat; },
           [](auto& o) { o.seq_len = 9; }, [](auto& o) { o.packing_window = 9; },
           [](auto& o) { o.overlong = Overlong::kTruncate; }}) {
    DataLoaderOptions other = options;
    change(other);
    EXPECT_SAYS(DataLoader(corpus, other).seek(position), "have changed since this run was saved");
  }
  const auto moved = [&](auto change) {
    DataPosition wrong = position;
    change(wrong);
    return test::message_of([&] { loader.seek(wrong); });
  };
  EXPECT_THAT_SAYS(moved([](auto& p) { p.corpora[0].token = 1000; }), "sequence 1000 does not exist; the data has 9 documents");
  EXPECT_THAT_SAYS(moved([](auto& p) { p.corpora[0].document = 9; }), "does not exist");
  EXPECT_THAT_SAYS(moved([](auto& p) { p.corpora[0].epoch = 1; }), "does not exist");
  EXPECT_THAT_SAYS(moved([](auto& p) { p.corpora[0].epoch = INT64_MAX; }), "and 1 epochs");
}

}  // namespace
}  // namespace rhea
