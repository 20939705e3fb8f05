#include "rhea/data/loader/bin_packing.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <random>

namespace rhea {
namespace {

using Lengths = std::vector<std::int64_t>;

// The definitions, written down plainly in O(n^2).
PackedItems plainly(const Lengths& lengths, std::int64_t capacity, bool best) {
  std::vector<std::int32_t> order(lengths.size());
  std::iota(order.begin(), order.end(), 0);
  if (best) {
    std::stable_sort(order.begin(), order.end(), [&](auto a, auto b) { return lengths[a] > lengths[b]; });
  }
  PackedItems rows;
  Lengths room;
  for (const std::int32_t item : order) {
    std::size_t chosen = rows.size();
    for (std::size_t row = 0; row < rows.size(); ++row) {
      if (room[row] >= lengths[item] && (chosen == rows.size() || (best && room[row] < room[chosen]))) {
        chosen = row;
      }
    }
    if (chosen == rows.size()) {
      rows.emplace_back();
      room.push_back(capacity);
    }
    rows[chosen].push_back(item);
    room[chosen] -= lengths[item];
  }
  return rows;
}

TEST(BinPacking, GreedyLooksOnlyPastAFewItems) {
  EXPECT_EQ(pack_greedy({}, 10), PackedItems());
  EXPECT_EQ(pack_greedy(std::vector<std::int64_t>{6, 7, 4, 10, 3}, 10), (PackedItems{{0, 2}, {1, 4}, {3}}));
  const std::vector<std::int64_t> short_last = {6, 6, 6, 6, 6, 6, 6, 6, 6, 6, 1};
  EXPECT_EQ(pack_greedy(short_last, 10), (PackedItems{{0}, {1}, {2, 10}, {3}, {4}, {5}, {6}, {7}, {8}, {9}}));
}

TEST(Pack, IsTheDefinition) {
  std::mt19937 random(1);
  for (int trial = 0; trial < 300; ++trial) {
    const std::int64_t capacity = 1 + random() % 50;
    Lengths lengths(random() % 80);
    std::generate(lengths.begin(), lengths.end(), [&] { return 1 + random() % capacity; });
    EXPECT_EQ(pack_first_fit(lengths, capacity), plainly(lengths, capacity, false)) << trial;
    EXPECT_EQ(pack_best_fit(lengths, capacity), plainly(lengths, capacity, true)) << trial;
  }
}

TEST(Pack, BestFitFillsRowsThatFirstFitLeavesOpen) {
  const Lengths lengths = {3, 7, 4, 6, 5, 5};
  EXPECT_EQ(pack_first_fit(lengths, 10).size(), 3U);
  EXPECT_EQ(pack_best_fit(lengths, 10), (PackedItems{{1, 0}, {3, 2}, {4, 5}}));
  const Lengths small_first = {4, 4, 6, 6};
  EXPECT_EQ(pack_first_fit(small_first, 10).size(), 3U);
  EXPECT_EQ(pack_best_fit(small_first, 10).size(), 2U);
}

TEST(Pack, AMillionItemsTakeNoQuadraticTime) {
  std::mt19937 random(2);
  Lengths lengths(1'000'000);
  std::generate(lengths.begin(), lengths.end(), [&] { return 1 + random() % 2048; });
  const std::int64_t sum = std::accumulate(lengths.begin(), lengths.end(), std::int64_t{0});
  // 10^12 comparisons would not end within the test's time limit.
  EXPECT_LE(static_cast<double>(pack_best_fit(lengths, 2048).size()), 1.01 * static_cast<double>(sum) / 2048);
  EXPECT_LE(static_cast<double>(pack_first_fit(lengths, 2048).size()), 1.05 * static_cast<double>(sum) / 2048);
}

}  // namespace
}  // namespace rhea
