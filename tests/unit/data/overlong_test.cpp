// What is kept of pairs and examples that do not fit a row.
#include "rhea/data/loader/data_report.h"
#include "rhea/data/loader/preference_pairs.h"
#include "tests/unit/data/fixtures.h"

#include <algorithm>

namespace rhea::test {
namespace {

class RowOfEight : public ::testing::Test {
 protected:
  RowOfEight() {
    options_.seq_len = 8;
    options_.overlong = Overlong::kTruncate;
  }

  // Each letter is a token, and the capitals are targets.
  [[nodiscard]] FramedDocuments framed(std::initializer_list<std::string_view> texts) const {
    Documents documents;
    Targets targets;
    for (const std::string_view text : texts) {
      documents.emplace_back(text.begin(), text.end());
      std::ranges::transform(text, std::back_inserter(targets.emplace_back()), [](char letter) { return letter < 'a'; });
    }
    const Folder folder;
    return {make_corpus(folder, documents, 128, targets), options_};
  }

  [[nodiscard]] std::string lengths(std::string_view chosen, std::string_view rejected) const {
    const PairLengths kept = fit_pair(framed({chosen, rejected}), 0, options_);
    return fmt::format("{}+{}", kept.chosen, kept.rejected);
  }

  DataLoaderOptions options_;
};

TEST_F(RowOfEight, EachResponseKeepsHalfOrWhatTheOtherLeaves) {
  EXPECT_EQ(lengths("pAAx", "pBxx"), "2+1");
  EXPECT_EQ(lengths("pAAAAAAAA", "pBB"), "6+2");
  EXPECT_EQ(lengths("pA", "pBBBBBBBB"), "1+7");
  EXPECT_EQ(lengths("pAAAAA", "pBBBBBB"), "4+4");
  EXPECT_EQ(lengths("pAAAAB", "pAAAAC"), "0+0");
  EXPECT_EQ(lengths("pAAAAA", "pppppB"), "0+0");
  EXPECT_EQ(lengths("pppppA", "pBBBBB"), "0+0");
  options_.overlong = Overlong::kDrop;
  EXPECT_EQ(lengths("pAAAB", "pAAAC"), "4+4");
  EXPECT_EQ(lengths("pAAAAA", "pBBBB"), "0+0");
}

TEST_F(RowOfEight, PairsAreCountedByTheirFate) {
  const PairCounts counts = count_pairs(framed({"pA", "pBB", "pA", "pA", "pAAAAA", "pBBBBB", "pppppA", "pppppB"}), options_);
  EXPECT_EQ(std::tuple(counts.pairs, counts.identical, counts.truncated, counts.too_long), std::tuple(4, 1, 1, 1));
  EXPECT_EQ(counts.kept(), 2);
  EXPECT_EQ(counts.positions, 11);
  EXPECT_SAYS(count_pairs(framed({"pA", "pA"}), options_), "no pair is left");
}

TEST_F(RowOfEight, LostTargetsAreCounted) {
  for (const auto& [overlong, lost] : {std::pair{Overlong::kTruncate, 2}, {Overlong::kDrop, 5}, {Overlong::kSplit, 0}}) {
    options_.overlong = overlong;
    const TruncationCounts counts = count_truncation(framed({"ppppppAAA", "ppppppAAAAAx"}), options_);
    EXPECT_EQ(counts.targets, 8);
    EXPECT_EQ(counts.lost_targets, lost);
    EXPECT_EQ(counts.kept_weight, 8 - lost);
  }
}

}  // namespace
}  // namespace rhea::test
