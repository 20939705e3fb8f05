#include "rhea/ops/peak_speed.h"

#include <ATen/Parallel.h>
#include <gtest/gtest.h>

#include <numeric>
#include <vector>

namespace rhea::ops {
namespace {

// A clock that each run moves on by what it takes.
TEST(BestSpeed, IsThatOfTheFastestRun) {
  double now = 100;
  std::size_t run = 0;
  const std::vector<double> durations = {8, 2, 5};
  const auto speed = best_speed(10, 3, [&] { now += durations.at(run++); }, [&] { return now; });
  EXPECT_DOUBLE_EQ(speed, 5);
  EXPECT_EQ(run, durations.size());
}

TEST(BestJointRate, AddsOnlyThreadsThatRunAtTheSameTime) {
  const std::vector<TimedRun> in_turn = {{0, 1}, {1, 2}, {2, 3}, {3, 4}}, together = {{0, 1}, {1, 2}, {0, 1}, {1, 2}};
  EXPECT_DOUBLE_EQ(best_joint_rate(in_turn, 2), 1);
  EXPECT_DOUBLE_EQ(best_joint_rate(together, 2), 2);
}

TEST(BestJointRate, FindsTheUndisturbedWindowAndCountsPartialRuns) {
  const std::vector<TimedRun> runs = {{0, 8}, {8, 9}, {9, 11}, {11, 20}};
  EXPECT_DOUBLE_EQ(best_joint_rate(runs, 2), 1.5 / 2);
}

}  // namespace
}  // namespace rhea::ops
