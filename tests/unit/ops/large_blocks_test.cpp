#include "rhea/ops/cpu/large_blocks.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <random>
#include <vector>

namespace rhea::ops::cpu {
namespace {

constexpr std::size_t kMib = 1 << 20;

TEST(LargeBlocks, NeighboursThatWereReleasedMakeRoomForALargerOne) {
  LargeBlocks blocks;
  blocks.release(blocks.allocate(16 * kMib));  // the next ones are neighbours in it
  void* const first = blocks.allocate(3 * kMib);
  void* const second = blocks.allocate(5 * kMib);
  void* const third = blocks.allocate(kMib);
  EXPECT_EQ(blocks.allocated(), 9 * kMib);
  blocks.release(first);
  blocks.release(second);
  EXPECT_EQ(blocks.allocated(), kMib);
  EXPECT_EQ(blocks.allocate(8 * kMib), std::min(first, second));
  blocks.release(third);
  blocks.release(nullptr);
}

TEST(LargeBlocks, TrimmingDropsOnlyWhatWasReleased) {
  LargeBlocks blocks;
  auto* const kept = static_cast<char*>(blocks.allocate(kMib));
  auto* const freed = static_cast<char*>(blocks.allocate(kMib));
  std::memset(kept, 1, kMib);
  std::memset(freed, 1, kMib);
  blocks.release(freed);
  blocks.trim();
  ASSERT_EQ(blocks.allocate(kMib), freed);
  EXPECT_EQ(std::count(freed, freed + kMib, 1), 0);
  EXPECT_EQ(std::count(kept, kept + kMib, 1), static_cast<std::ptrdiff_t>(kMib));
}

TEST(LargeBlocks, NeverOverlap) {
  LargeBlocks blocks;
  struct Block {
    char* data;
    std::size_t bytes;
    char mark;
  };
  std::vector<Block> held;
  std::mt19937 random(7);  // NOLINT(*-msc51-cpp,*-msc32-c): the same each time
  for (int i = 0; i < 3000; ++i) {
    if (held.size() > 20 || (!held.empty() && random() % 2 == 0)) {
      std::swap(held[random() % held.size()], held.back());
      const Block block = held.back();
      held.pop_back();
      ASSERT_TRUE(block.data[0] == block.mark && block.data[block.bytes - 1] == block.mark) << i;
      blocks.release(block.data);
      continue;
    }
    const std::size_t bytes = 1 + random() % (4 * kMib);
    held.push_back({static_cast<char*>(blocks.allocate(bytes)), bytes, static_cast<char>(i)});
    held.back().data[0] = held.back().data[bytes - 1] = held.back().mark;
  }
}

TEST(LargeBlocks, SaysWhereThereIsNoMemory) {
  LargeBlocks blocks;
  EXPECT_EQ(blocks.allocate(std::size_t{1} << 60), nullptr);
  EXPECT_EQ(blocks.allocate(SIZE_MAX), nullptr);
  EXPECT_NE(blocks.allocate(kMib), nullptr);
}

}  // namespace
}  // namespace rhea::ops::cpu
