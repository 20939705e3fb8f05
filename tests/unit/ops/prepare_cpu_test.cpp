#include "rhea/ops/cpu/prepare_cpu.h"

#include "rhea/core/process/cpus.h"

#include <ATen/Parallel.h>
#include <gtest/gtest.h>
#include <sched.h>

#include <cstdio>
#include <cstdlib>
#include <limits>
#include <string>

namespace rhea::ops::cpu {
namespace {

TEST(CoresOfQuota, RoundsUp) {
  EXPECT_EQ(cores_of_quota("200000 100000\n"), 2);
  EXPECT_EQ(cores_of_quota("150000 100000"), 2);
  EXPECT_EQ(cores_of_quota("50000 100000"), 1);
}

TEST(CoresOfQuota, IsNothingWhereThereIsNoLimit) {
  for (const char* text : {"", "max 100000", "max", "100000", "100000 ", "100000 0", "-1 100000", "0 100000"}) {
    EXPECT_EQ(cores_of_quota(text), 0) << text;
  }
}

TEST(NumUsableCores, FollowsTheAffinity) {
  cpu_set_t before;
  ASSERT_EQ(sched_getaffinity(0, sizeof(before), &before), 0);
  EXPECT_GE(num_usable_cores(), 1);
  EXPECT_LE(num_usable_cores(), CPU_COUNT(&before));
  int first = 0;
  while (!CPU_ISSET(first, &before)) {
    ++first;
  }
  cpu_set_t one;
  CPU_ZERO(&one);
  CPU_SET(first, &one);
  ASSERT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
  EXPECT_EQ(num_usable_cores(), 1);
  ASSERT_EQ(sched_setaffinity(0, sizeof(before), &before), 0);
}

// OpenMP binds the first thread when a program starts: in a process of its own, which has what this one set.
TEST(NumUsableCoresDeathTest, CountsAllThatOpenMpBindsThreadsTo) {
  testing::FLAGS_gtest_death_test_style = "threadsafe";
  setenv("RHEA_TEST_USABLE_CORES", std::to_string(num_usable_cores()).c_str(), /*overwrite=*/0);  // the parent's
  setenv("OMP_PROC_BIND", "close", 1);
  EXPECT_EXIT(std::_Exit(std::stoi(std::getenv("RHEA_TEST_USABLE_CORES")) == num_usable_cores() ? 0 : 1),
              testing::ExitedWithCode(0), "");
  unsetenv("OMP_PROC_BIND");
  unsetenv("RHEA_TEST_USABLE_CORES");
}

TEST(UsefulThreads, GrowWithTheModelAndTheTokens) {
  EXPECT_EQ(useful_threads(32, 64), 2);
  EXPECT_EQ(useful_threads(576, 1), 16);
  EXPECT_GE(useful_threads(576, 700), 96);
  EXPECT_GE(useful_threads(2048, 1), 96);
}

TEST(FitThreadsDeathTest, LowersOnlyTheDefault) {
  testing::FLAGS_gtest_death_test_style = "threadsafe";
  EXPECT_EXIT(
      {
        at::set_num_threads(8);
        setenv("OMP_NUM_THREADS", "8", 1);
        std::fputs(fit_threads_to(32, 64).c_str(), stderr);
        unsetenv("OMP_NUM_THREADS");
        std::fputs(fit_threads_to(32, 64).c_str(), stderr);
        std::_Exit(at::get_num_threads());
      },
      testing::ExitedWithCode(2), "8 .set by OMP_NUM_THREADS.2 .the model and batch are too small for all 8");
}

// In a process of its own: what is prepared stays so.
TEST(PrepareCpuDeathTest, TakesDenormalsForZeroOnAllThreads) {
  testing::FLAGS_gtest_death_test_style = "threadsafe";
  EXPECT_EXIT(
      {
        setenv("OMP_NUM_THREADS", "2", 1);
        prepare_cpu();
        at::set_num_threads(2);
        int wrong = 0;
        at::parallel_for(0, 2, 1, [&](std::int64_t, std::int64_t) {
          volatile float tiny = std::numeric_limits<float>::min();
          tiny = tiny / 4;
          wrong += tiny != 0 ? 1 : 0;
        });
        std::_Exit(wrong);
      },
      testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace rhea::ops::cpu
