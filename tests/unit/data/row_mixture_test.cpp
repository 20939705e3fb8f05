#include "rhea/data/loader/row_mixture.h"

#include "tests/unit/data/fixtures.h"
#include "tests/unit/data/rows.h"

#include <array>
#include <cmath>
#include <numeric>
#include <random>

namespace rhea {
namespace {

using test::Folder;
using test::global_rows;
using test::kAllSteps;
using test::kVocab;
using test::Row;

// As many rows as asked for, which count themselves.
class CountedRows : public RowSource {
 public:
  CountedRows(std::int64_t& count, std::int64_t most) : count_(count), most_(most) {}
  RowPlace place() const override { return {.token = count_}; }
  void seek(const RowPlace& place) override { count_ = place.token; }
  bool ended() const override { return count_ == most_; }
  void skip_row() override { count_ += ended() ? 0 : 1; }
  void read_row(Batch& /*batch*/, std::int64_t /*row*/) override { skip_row(); }
  std::int64_t rows_per_epoch() const override { return most_; }

 private:
  std::int64_t& count_;
  std::int64_t most_;
};

RowMixture mixture_of(std::vector<std::int64_t>& counts, const std::vector<double>& weights, std::int64_t most = INT64_MAX) {
  std::vector<std::unique_ptr<RowSource>> sources;
  for (std::int64_t& count : counts) {
    sources.push_back(std::make_unique<CountedRows>(count, most));
  }
  return {std::move(sources), weights};
}

TEST(RowMixture, SharesHoldAfterEveryRow) {
  std::mt19937 random(3);
  for (int trial = 0; trial < 300; ++trial) {
    std::vector<double> weights(1 + random() % 8);
    std::generate(weights.begin(), weights.end(), [&] { return std::pow(10.0, -static_cast<double>(random() % 400) / 100); });
    const double sum = std::accumulate(weights.begin(), weights.end(), 0.0);
    std::vector<std::int64_t> counts(weights.size());
    RowMixture mixture = mixture_of(counts, weights);
    for (std::int64_t n = 1; n <= 1000; ++n) {
      mixture.skip_row();
      for (std::size_t i = 0; i < weights.size(); ++i) {
        const double share = static_cast<double>(n) * weights[i] / sum;
        ASSERT_LT(std::abs(static_cast<double>(counts[i]) - share), 1.0) << trial << " " << n << " " << i;
      }
    }
  }
}

TEST(RowMixture, TheOrderIsThatOfTheWeightsAlone) {
  std::vector<std::int64_t> counts(2);
  RowMixture mixture = mixture_of(counts, {7, 3});
  Batch batch;
  std::string order;
  for (int n = 0; n < 10; ++n) {
    const std::int64_t before = counts[1];
    mixture.read_row(batch, 0);
    order += counts[1] > before ? 'b' : 'a';
  }
  EXPECT_EQ(order, "abaaabaaba");
}

TEST(RowMixture, EndsAtTheTurnOfACorpusThatHasEnded) {
  std::vector<std::int64_t> counts(2);
  RowMixture mixture = mixture_of(counts, {1, 1}, 5);
  while (!mixture.ended()) {
    mixture.skip_row();
  }
  EXPECT_EQ(counts, (std::vector<std::int64_t>{5, 5}));
  counts = {0, 0};
  RowMixture uneven = mixture_of(counts, {3, 1}, 6);
  while (!uneven.ended()) {
    uneven.skip_row();
  }
  EXPECT_EQ(counts, (std::vector<std::int64_t>{6, 2}));
  Batch batch;
  uneven.read_row(batch, 0);
  uneven.skip_row();
  EXPECT_EQ(counts, (std::vector<std::int64_t>{6, 2})) << "the end stays the end";
}

class Mixtures : public testing::TestWithParam<Packing> {
 protected:
  Mixtures() {
    options_.packing = GetParam();
    options_.document_mask = true;
    options_.packing_window = 3;
    options_.seq_len = 16;
    options_.local_batch_size = 1;
    options_.epochs = 2;
    options_.weights = {0.5, 0.2, 0.3};
    for (std::size_t i = 0; i < corpora_.size(); ++i) {
      auto documents = test::distinct_documents(30 + static_cast<std::int64_t>(i), i, 30);
      for (auto& document : documents) {
        for (std::int32_t& token : document) {
          token += static_cast<std::int32_t>(10000 * i);
        }
      }
      corpora_[i] = test::make_corpus(folders_[i], documents, kVocab);
    }
  }

  static std::size_t corpus_of(const Row& row) { return static_cast<std::size_t>(row.tokens.front() / 10000); }

  std::array<Folder, 3> folders_;
  Corpora corpora_ = Corpora(3);
  DataLoaderOptions options_;
};

TEST_P(Mixtures, TheSamePointInTheSameTokensIsTheSavedPlace) {
  std::vector<DataPosition> positions;
  const std::vector<Row> rows = global_rows(corpora_, options_, kAllSteps, &positions);
  for (std::size_t step = 0; step + 1 < positions.size(); ++step) {
    DataLoader loader(corpora_, options_);
    loader.seek_same_point(positions[step]);
    EXPECT_EQ(test::rows_of(loader.next_step().value().front()).front(), rows[step + 1]) << step;
  }
}

TEST_P(Mixtures, TheSamePointInFewerTokensIsInTheSameEpoch) {
  options_.weights.clear();
  std::vector<DataPosition> positions;
  global_rows(corpora_[0], options_, kAllSteps, &positions);
  const Folder folder;
  const auto fewer = test::make_corpus(folder, test::distinct_documents(20, 0, 30), kVocab);
  for (const DataPosition& saved : positions) {
    DataLoader loader(fewer, options_);
    loader.seek_same_point(saved);
    EXPECT_EQ(loader.position().corpora.front().epoch, saved.corpora.front().epoch);
    EXPECT_EQ(loader.position().rows, saved.rows);
    DataLoader(fewer, options_).seek(loader.position());
  }
}

TEST_P(Mixtures, EachCorpusGivesItsOwnRowsInTurn) {
  const auto rows = global_rows(corpora_, options_, kAllSteps);
  std::vector<std::vector<Row>> of_corpus(3);
  for (std::size_t n = 0; n < rows.size(); ++n) {
    of_corpus[corpus_of(rows[n])].push_back(rows[n]);
    for (std::size_t i = 0; i < 3; ++i) {
      EXPECT_LT(std::abs(static_cast<double>(of_corpus[i].size()) - static_cast<double>(n + 1) * options_.weights[i]), 1.0);
    }
  }
  DataLoaderOptions alone = options_;
  alone.weights = {};
  const auto first = global_rows(corpora_[0], alone, kAllSteps);
  EXPECT_EQ(of_corpus[0], first) << "the largest share is over first, after its own two epochs";
  EXPECT_GT(of_corpus[1].size(), 0U);
  DataLoader loader(corpora_, options_);
  EXPECT_EQ(loader.packing_summary().empty(), GetParam() == Packing::kConcat);
}

TEST_P(Mixtures, RanksAndStopsDoNotShow) {
  const auto rows = global_rows(corpora_, options_, kAllSteps);
  std::mt19937 random(5);
  std::vector<Row> pieced;
  std::optional<DataPosition> saved;
  while (pieced.size() < rows.size()) {
    options_.world = 1 + static_cast<std::int64_t>(random() % 3);
    options_.local_batch_size = 1 + static_cast<std::int64_t>(random() % 2);
    options_.microbatches = 1 + static_cast<std::int64_t>(random() % 2);
    std::vector<DataPosition> positions;
    const auto part = global_rows(corpora_, options_, 1 + random() % 4, &positions, saved ? &*saved : nullptr);
    ASSERT_FALSE(part.empty());
    pieced.insert(pieced.end(), part.begin(), part.end());
    saved = data_position_from_json(to_json(positions.back()));
  }
  for (std::size_t n = rows.size(); n < pieced.size(); ++n) {
    EXPECT_EQ(pieced[n].labels, std::vector<std::int64_t>(16, kIgnoredLabel)) << "only padding fills up the last step";
  }
  pieced.resize(rows.size());
  EXPECT_EQ(pieced, rows);
}

TEST_P(Mixtures, WithoutWeightsOneComesAfterTheOther) {
  options_.weights = {};
  options_.shuffle = false;
  std::vector<Row> expected;
  for (const auto& corpus : corpora_) {
    const auto rows = global_rows(corpus, options_, kAllSteps);
    expected.insert(expected.end(), rows.begin(), rows.end());
  }
  EXPECT_EQ(global_rows(corpora_, options_, kAllSteps), expected);
}

TEST_P(Mixtures, ARefusedPlaceChangesNothing) {
  const auto expected = global_rows(corpora_, options_, 6);
  DataLoader loader(corpora_, options_);
  std::vector<Row> rows;
  for (int step = 0; step < 6; ++step) {
    const auto batches = loader.next_step();
    ASSERT_TRUE(batches.has_value());
    for (const Batch& batch : *batches) {
      const auto more = test::rows_of(batch);
      rows.insert(rows.end(), more.begin(), more.end());
    }
    DataPosition wrong = loader.position();
    wrong.corpora[0] = {};  // a place
    wrong.corpora[2].document = 1 << 30;
    EXPECT_SAYS(loader.seek(wrong), "does not exist");
  }
  EXPECT_EQ(rows, expected);
}

TEST_P(Mixtures, WhatDoesNotFitIsRefused) {
  DataLoader loader(corpora_, options_);
  loader.next_step();
  const DataPosition position = loader.position();
  DataLoaderOptions other = options_;
  other.weights = {0.4, 0.3, 0.3};
  EXPECT_SAYS(DataLoader(corpora_, other).seek(position), "mixed by weights 0.4, 0.3, 0.3");
  DataPosition wrong = position;
  wrong.corpora.pop_back();
  EXPECT_SAYS(loader.seek(wrong), "the saved position is for 2 corpora, but the data has 3");
  wrong = position;
  wrong.corpora.clear();
  EXPECT_SAYS(loader.seek(wrong), "the saved position is for 0 corpora");
  wrong = position;
  wrong.corpora[1].rows = INT64_MAX;
  EXPECT_SAYS(loader.seek(wrong), "corpus 1 has an impossible number of sequences");
  other.weights = {1, 2};
  EXPECT_SAYS(DataLoader(corpora_, other), "2 weights for 3 corpora");
  other.weights = {1, 2, 0};
  EXPECT_SAYS(DataLoader(corpora_, other), "a weight is 0");
  EXPECT_SAYS(DataLoader(Corpora(), other), "there is no corpus");
  const std::string flat = R"({"epoch": 0, "document": 0, "token": 0, "rows": 0, "stream": "", "corpora": )";
  EXPECT_SAYS(data_position_from_json(flat + "5}"), "corpora: expected an array");
  EXPECT_SAYS(data_position_from_json(flat + "[5]}"), "corpora[0]: expected an object");
  EXPECT_SAYS(data_position_from_json(flat + R"([{"epoch": 0}]})"), "corpora[0]: \"document\" is missing");
}

INSTANTIATE_TEST_SUITE_P(All, Mixtures,
                         testing::Values(Packing::kConcat, Packing::kFirstFit, Packing::kBestFit, Packing::kGreedy));

}  // namespace
}  // namespace rhea
