#include "rhea/metrics/meters.h"
#include "rhea/core/files.h"
#include "rhea/metrics/memory.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cmath>
#include <cstring>
#include <vector>

namespace rhea {
namespace {

TEST(ThroughputMeter, DividesByTheStepsOfTheWindow) {
  ThroughputMeter meter(100.0);
  meter.add_step(512, 0.25);
  const ThroughputWindow first = meter.take_window(102.0);  // one step, whatever the logging frequency is
  EXPECT_EQ(first.steps, 1);
  EXPECT_DOUBLE_EQ(first.tokens_per_second(), 256.0);
  EXPECT_DOUBLE_EQ(first.step_seconds(), 2.0);
  EXPECT_DOUBLE_EQ(first.step_data_wait_seconds(), 0.25);
  for (int i = 0; i < 4; ++i) {
    meter.add_step(512, 0.5);
  }
  const ThroughputWindow second = meter.take_window(106.0);
  EXPECT_DOUBLE_EQ(second.tokens_per_second(), 512.0);
  EXPECT_DOUBLE_EQ(second.step_seconds(), 1.0);
  EXPECT_DOUBLE_EQ(second.step_data_wait_seconds(), 0.5);
}

TEST(ThroughputMeter, ExcludedTimeIsNoTraining) {
  ThroughputMeter meter(0.0);
  meter.add_step(100, 0.0);
  meter.exclude(8.0);
  EXPECT_DOUBLE_EQ(meter.take_window(10.0).tokens_per_second(), 50.0);
  meter.add_step(100, 0.0);
  EXPECT_DOUBLE_EQ(meter.take_window(11.0).tokens_per_second(), 100.0);
}

TEST(ThroughputMeter, AnEmptyWindowHasNoRates) {
  ThroughputMeter meter(5.0);
  const ThroughputWindow window = meter.take_window(5.0);
  EXPECT_EQ(window.tokens_per_second(), 0.0);
  EXPECT_EQ(window.step_seconds(), 0.0);
  EXPECT_EQ(window.step_data_wait_seconds(), 0.0);
}

TEST(PeakFlops, KnowsDevicesByTheirDriversNames) {
  EXPECT_EQ(peak_flops("NVIDIA A100-SXM4-80GB"), 312e12);
  EXPECT_EQ(peak_flops("NVIDIA H100 80GB HBM3"), 989e12);
  EXPECT_EQ(peak_flops("NVIDIA H100 NVL"), 835e12);
  EXPECT_EQ(peak_flops("NVIDIA H100 PCIe"), 756e12);
  EXPECT_EQ(peak_flops("NVIDIA H200"), 989e12);
  EXPECT_EQ(peak_flops("NVIDIA H20"), 148e12);
  EXPECT_EQ(peak_flops("NVIDIA B200"), 2.25e15);
  EXPECT_EQ(peak_flops("NVIDIA L40S"), 362e12);
  EXPECT_EQ(peak_flops("NVIDIA GeForce RTX 4090"), 165.2e12);
  EXPECT_EQ(peak_flops("Tesla T4"), 65e12);
  EXPECT_EQ(peak_flops("AMD Instinct MI300X"), 1300e12);
  EXPECT_EQ(peak_flops("AMD Instinct MI355X"), 2500e12);
  EXPECT_EQ(peak_flops("AMD Instinct MI250X"), 191.5e12);
}

TEST(PeakFlops, GuessesNothing) {
  EXPECT_EQ(peak_flops("NVIDIA GeForce RTX 4090 Laptop GPU"), std::nullopt);
  EXPECT_EQ(peak_flops("H2000"), std::nullopt);
  EXPECT_EQ(peak_flops(""), std::nullopt);
}

TEST(PeakFlops, GivesTheShareThatAModelReaches) {
  PeakFlops peak([] { return 12e12; });
  EXPECT_DOUBLE_EQ(peak.utilization(6e12), 0.5);
  for (const double unknown : {-1.0, 0.0, std::nan("")}) {
    EXPECT_LT(PeakFlops([=] { return unknown; }).utilization(6e12), 0.0);
  }
}

TEST(PeakFlops, IsNotRaisedToTheSpeedOfTraining) {
  int measurements = 0;
  PeakFlops peak([&] { return ++measurements == 1 ? 80.0 : 100.0; });
  peak.measure_if_due(/*seconds=*/1, /*reached=*/150);
  peak.measure_if_due(/*seconds=*/1.5, /*reached=*/150);
  EXPECT_EQ(measurements, 2);
  EXPECT_DOUBLE_EQ(peak.utilization(150), 1.5);
  EXPECT_DOUBLE_EQ(peak.utilization(50), 0.5);
}

TEST(PeakFlops, IsTheBestOfEverRarerMeasurements) {
  const std::vector<double> measured = {100, 400, 50};  // on a busy machine, an idle one, a busy one
  std::size_t count = 0;
  PeakFlops peak([&] { return measured.at(count++); });
  for (const auto& [seconds, expected] : {std::pair{1, 100}, {3, 400}, {11, 400}, {12, 400}, {47, 400}}) {
    peak.measure_if_due(seconds, /*reached=*/10);
    EXPECT_DOUBLE_EQ(peak.value(), expected) << seconds;
  }
  EXPECT_EQ(count, 3U);
}

TEST(Memory, PeakFollowsWhatIsTouched) {
  const double before = peak_memory_gib();
  EXPECT_GT(before, 0.0);
  const std::vector<char> block(std::size_t{512} << 20, 1);
  ASSERT_EQ(block.back(), 1);
  EXPECT_GT(peak_memory_gib(), before + 0.2);
  EXPECT_GT(total_memory_gib(), peak_memory_gib());
}

TEST(Memory, TheLowestLimitOfTheGroupsAroundHolds) {
  const testing::TemporaryFolder root;
  write_file_atomically(root.path() / "job/memory.max", "2000\n");
  write_file_atomically(root.path() / "job/step/memory.max", "max\n");
  EXPECT_EQ(control_group_memory(root.path(), "0::/job/step\n").limit, 2000.0);
  EXPECT_TRUE(std::isinf(control_group_memory(root.path(), "0::/other\n").limit));
  write_file_atomically(root.path() / "memory/docker/memory.limit_in_bytes", "1000\n");
  EXPECT_EQ(control_group_memory(root.path(), "5:cpu:/x\n4:memory:/docker\n0::/job\n").limit, 1000.0);
}

TEST(Memory, NonsenseInTheGroupsIsNoLimit) {
  const testing::TemporaryFolder root;
  write_file_atomically(root.path() / "job/memory.max", "many");
  EXPECT_TRUE(std::isinf(control_group_memory(root.path(), "0::/job\nnonsense\n\n").limit));
}

// What a group's processes hold is gone; the cache of files that they read is not.
TEST(Memory, WhatAGroupUsesIsNotFree) {
  const testing::TemporaryFolder root;
  write_file_atomically(root.path() / "job/memory.max", "1000\n");
  write_file_atomically(root.path() / "job/memory.current", "700\n");
  write_file_atomically(root.path() / "job/memory.stat", "anon 300\nfile 400\ninactive_file 250\nactive_file 150\n");
  write_file_atomically(root.path() / "job/step/memory.max", "max\n");
  EXPECT_EQ(control_group_memory(root.path(), "0::/job/step\n").free, 700.0);
  write_file_atomically(root.path() / "memory/docker/memory.limit_in_bytes", "500\n");
  write_file_atomically(root.path() / "memory/docker/memory.usage_in_bytes", "400\n");
  write_file_atomically(root.path() / "memory/docker/memory.stat", "inactive_file 1\ntotal_inactive_file 100\n");
  EXPECT_EQ(control_group_memory(root.path(), "4:memory:/docker\n0::/job\n").free, 200.0);
  EXPECT_TRUE(std::isinf(control_group_memory(root.path(), "0::/other\n").free));
}

TEST(Memory, ProcessesShareWhatIsFreeAndAnUlimitHoldsForEach) {
  const FreeMemory alone = free_memory(1), one_of_four = free_memory(4);
  EXPECT_GT(alone.bytes, 0.0);
  EXPECT_NEAR(one_of_four.bytes / alone.bytes, 0.25, 0.05);
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_AS, &before), 0);
  const rlimit limit{.rlim_cur = rlim_t{1} << 20, .rlim_max = before.rlim_max};  // less than is in use already
  ASSERT_EQ(setrlimit(RLIMIT_AS, &limit), 0);
  const FreeMemory limited = free_memory(4);
  ASSERT_EQ(setrlimit(RLIMIT_AS, &before), 0);
  EXPECT_EQ(limited.bytes, 0.0);
  EXPECT_EQ(limited.limit, "ulimit -v");
}

}  // namespace
}  // namespace rhea
