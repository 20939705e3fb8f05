#include "rhea/ft/replicas/frozen_weights.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

using Places = std::vector<std::size_t>;

FrozenBallot ballot(std::int64_t checksum, std::int64_t age = 0) {
  return {.checksum = checksum, .format = 0, .age = age};
}

Places losers(const std::vector<FrozenBallot>& ballots, std::size_t ranks_per_replica = 1) {
  const auto mismatch = vote_on_frozen_weights(ballots, ranks_per_replica);
  return mismatch ? mismatch->minority : Places{};
}

TEST(FrozenWeights, MostVotesWinAndThenTheOldestChecksum) {
  EXPECT_EQ(losers({ballot(1, /*age=*/9), ballot(2), ballot(2)}), Places{0});
  EXPECT_EQ(losers({ballot(1, /*age=*/9), ballot(2)}), Places{1});
  EXPECT_EQ(losers({ballot(1), ballot(2)}), (Places{0, 1}));
}

TEST(FrozenWeights, OnlyTheSameShardInTheSameFormatIsCompared) {
  EXPECT_EQ(losers({ballot(1), {}, {.checksum = 2, .format = 1, .age = 0}}), Places{});
  EXPECT_EQ(losers({ballot(1), ballot(2), ballot(1), ballot(3), ballot(1), ballot(2)}, /*ranks_per_replica=*/2), Places{1});
}

}  // namespace
}  // namespace rhea
