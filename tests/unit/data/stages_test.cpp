#include "rhea/data/loader/stages.h"

#include "tests/unit/data/fixtures.h"
#include "tests/unit/data/rows.h"

#include <array>
#include <cmath>
#include <map>
#include <numeric>
#include <random>

namespace rhea {
namespace {

// Each token of the three corpora occurs once, and those of a document count upwards.
class Stages : public testing::Test {
 protected:
  static constexpr std::int32_t kTokensApart = 10000;
  static constexpr int kDocuments = 40;

  Stages() {
    std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the test must repeat
    for (std::size_t i = 0; i < corpora_.size(); ++i) {
      std::vector<std::vector<std::int32_t>> documents(kDocuments);
      std::int32_t next = (kTokensApart * static_cast<std::int32_t>(i)) + 1;
      for (std::vector<std::int32_t>& document : documents) {
        document.resize(2 + (random() % 60));
        std::iota(document.begin(), document.end(), next);
        next = document.back() + 1;
        targets_.at(i) += std::ssize(document) - 1;
      }
      corpora_[i] = test::make_corpus(folders_.at(i), documents, test::kVocab);
    }
  }

  // Reads a stage through saved positions, and counts its targets. Returns the rows of each corpus.
  std::array<std::int64_t, 3> read_stage(const Corpora& corpora, const DataLoaderOptions& options, std::int64_t steps) {
    DataLoader loader(corpora, options);
    if (!position_.stream.empty()) {
      loader.begin_stage(data_position_from_json(to_json(position_)), {});
    }
    position_ = data_position_from_json(to_json(loader.position()));
    std::vector<DataPosition> positions;
    std::array<std::int64_t, 3> rows = {};
    for (const test::Row& row : test::global_rows(corpora, options, steps, &positions, &position_)) {
      rows.at(row.tokens.front() / kTokensApart) += row.tokens.front() > 0 ? 1 : 0;
      count_targets(row);
    }
    position_ = positions.empty() ? position_ : positions.back();
    return rows;
  }

  void count_targets(const test::Row& row) {
    for (std::size_t i = 0; i < row.labels.size(); ++i) {
      if (row.labels[i] == kIgnoredLabel) {
        continue;
      }
      ++times_[row.labels[i]];
      EXPECT_EQ(row.labels[i], row.tokens[i] + 1);
      EXPECT_EQ(row.tokens[i] - row.tokens[row.starts[i]], static_cast<std::int64_t>(i) - row.starts[i])
          << "a document has no gap";
    }
  }

  std::array<test::Folder, 3> folders_;
  Corpora corpora_ = Corpora(3);
  std::array<std::int64_t, 3> targets_ = {};
  DataPosition position_;
  std::map<std::int64_t, int> times_;
};

TEST_F(Stages, AnEpochHasEachTargetOnceWhateverTheStagesChange) {
  for (unsigned seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    position_ = {};
    times_.clear();
    DataLoaderOptions options{.local_batch_size = 1, .shuffle = seed % 5 != 0, .epochs = 1, .document_mask = true};
    for (int stage = 0; stage < 4; ++stage) {
      options.seq_len = 4 + static_cast<std::int64_t>(random() % 16);
      options.seed = random() % 2;
      options.world = 1 + static_cast<std::int64_t>(random() % 2);
      std::array<std::size_t, 3> order = {0, 1, 2};
      std::ranges::shuffle(order, random);
      const double share = static_cast<double>(1 + (random() % 9)) / 10;
      options.weights = {share, 1 - share};
      const auto rows = read_stage({corpora_[order[0]], corpora_[order[1]]}, options, /*steps=*/5);
      EXPECT_LE(std::abs(static_cast<double>(rows.at(order[0])) - (share * 5 * static_cast<double>(options.world))), 1);
    }
    options.weights = {};
    for (const auto& corpus : corpora_) {
      read_stage({corpus}, options, test::kAllSteps);
    }
    EXPECT_EQ(std::ssize(times_), std::reduce(targets_.begin(), targets_.end()));
    EXPECT_TRUE(std::ranges::all_of(times_, [](const auto& entry) { return entry.second == 1; }));
  }
}

TEST_F(Stages, StepsLeftFollowANewLength) {
  DataLoaderOptions options{.local_batch_size = 1, .seq_len = 8, .epochs = 2, .document_mask = true};
  read_stage({corpora_[0]}, options, /*steps=*/50);
  options.seq_len = 20;
  DataLoader loader(corpora_[0], options);
  loader.begin_stage(position_, {});
  const std::optional<std::int64_t> expected = loader.steps_left();
  std::int64_t steps = 0;
  while (loader.next_step()) {
    ++steps;
  }
  EXPECT_EQ(expected, steps);
}

TEST_F(Stages, ANewRunCountsItsEpochsFromTheOneUnderWay) {
  const DataLoaderOptions options{.local_batch_size = 1, .seq_len = 8, .epochs = 1, .document_mask = true};
  const std::int64_t rows = read_stage({corpora_[0]}, options, test::kAllSteps)[0];
  DataLoader loader(corpora_[0], options);
  EXPECT_EQ(loader.begin_stage(position_, {.is_new_run = true}), std::vector{DatasetFate::kContinues});
  EXPECT_EQ(loader.steps_left(), rows);
  EXPECT_EQ(loader.position().corpora.front().epoch, 1);
}

TEST_F(Stages, ADatasetThatIsPackedDifferentlyStartsAgain) {
  DataLoaderOptions options{.local_batch_size = 1, .seq_len = 8, .document_mask = true};
  read_stage({corpora_[0]}, options, /*steps=*/3);
  options.packing = Packing::kGreedy;
  options.weights = {1, 1};
  DataLoader loader({corpora_[1], corpora_[0]}, options);
  EXPECT_EQ(loader.begin_stage(position_, {}), (std::vector{DatasetFate::kIsNew, DatasetFate::kHasOtherPacking}));
}

TEST_F(Stages, WholeDocumentsStartAgainInRowsOfAnotherLengthOrOrder) {
  DataLoaderOptions options{.local_batch_size = 1, .seq_len = 8, .document_mask = true};
  options.packing = Packing::kGreedy;
  position_ = DataLoader(corpora_[0], options).position();
  options.seq_len = 16;
  EXPECT_EQ(DataLoader(corpora_[0], options).begin_stage(position_, {}), std::vector{DatasetFate::kHasOtherLength});
  options.shuffle = !options.shuffle;
  EXPECT_EQ(DataLoader(corpora_[0], options).begin_stage(position_, {}), std::vector{DatasetFate::kHasOtherSplit});
}

}  // namespace
}  // namespace rhea
