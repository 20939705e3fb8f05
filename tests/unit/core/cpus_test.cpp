#include "rhea/core/process/cpus.h"

#include "rhea/core/files.h"
#include "tests/unit/core/temporary_folder.h"

#include <gtest/gtest.h>

#include <thread>

namespace rhea {
namespace {

class StandInSystem : public ::testing::Test {
 protected:
  void write(const std::string& path, const std::string& line) const { write_file_atomically(root_.path() / path, line + "\n"); }

  // Two sockets of two cores, each with an SMT sibling four numbers on, and a node of memory without CPUs.
  void write_two_sockets() const {
    write("sys/devices/system/node/online", "0-1,4");
    write("sys/devices/system/node/node0/cpulist", "0-1,4-5");
    write("sys/devices/system/node/node1/cpulist", "2-3,6,7");
    write("sys/devices/system/node/node4/cpulist", "");
    for (const int cpu : all_) {
      const std::string topology = "sys/devices/system/cpu/cpu" + std::to_string(cpu) + "/topology/";
      write(topology + "core_id", std::to_string(cpu % 2));
      write(topology + "physical_package_id", std::to_string(cpu / 2 % 2));
    }
  }

  [[nodiscard]] std::set<int> cpus_of(int rank, int ranks) const { return numa_cpus_of_rank(all_, rank, ranks, root_.path()); }

  testing::TemporaryFolder root_;
  std::set<int> all_ = {0, 1, 2, 3, 4, 5, 6, 7};
};

TEST_F(StandInSystem, HasNoLimitsWithoutFiles) {
  EXPECT_EQ(cpu_quota(root_.path()), 0);
  EXPECT_EQ(count_cores(all_, root_.path()), 8);
  EXPECT_EQ(num_usable_cpus(root_.path()), std::ssize(cpus_by_affinity()));
  EXPECT_TRUE(cpus_of(0, 2).empty());
}

TEST_F(StandInSystem, TakesTheLowestOfNestedVersion2Quotas) {
  write("proc/self/cgroup", "0::/user.slice/job/step");
  write("sys/fs/cgroup/user.slice/cpu.max", "800000 100000");
  write("sys/fs/cgroup/user.slice/job/cpu.max", "250000 100000");
  write("sys/fs/cgroup/user.slice/job/step/cpu.max", "max 100000");
  write("sys/fs/cgroup/other/cpu.max", "100000 100000");
  EXPECT_EQ(cpu_quota(root_.path()), 3);
  write("sys/fs/cgroup/cpu.max", "50000 100000");
  EXPECT_EQ(num_usable_cpus(root_.path()), 1);
}

TEST_F(StandInSystem, ReadsVersion1Quotas) {
  write("proc/self/cgroup", "5:cpuset:/other\n4:cpu,cpuacct:/docker/abc\n0::/");
  write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000");
  write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(cpu_quota(root_.path()), 0);
  write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "400000");  // a container sees its own group as the root
  EXPECT_EQ(cpu_quota(root_.path()), 4);
  std::filesystem::create_directory_symlink("cpu,cpuacct", root_.path() / "sys/fs/cgroup/cpu");
  write("sys/fs/cgroup/cpu,cpuacct/docker/abc/cpu.cfs_period_us", "50000");
  write("sys/fs/cgroup/cpu,cpuacct/docker/abc/cpu.cfs_quota_us", "100000");
  EXPECT_EQ(cpu_quota(root_.path()), 2);
}

TEST_F(StandInSystem, CountsSiblingsOnce) {
  write_two_sockets();
  EXPECT_EQ(count_cores(all_, root_.path()), 4);
  EXPECT_EQ(count_cores({0, 4}, root_.path()), 1);
}

TEST_F(StandInSystem, PutsNeighboringRanksOnOneNode) {
  write_two_sockets();
  EXPECT_EQ(cpus_of(0, 2), (std::set{0, 1, 4, 5}));
  EXPECT_EQ(cpus_of(1, 2), (std::set{2, 3, 6, 7}));
  EXPECT_EQ(cpus_of(1, 4), cpus_of(0, 2));
  EXPECT_EQ(cpus_of(2, 4), cpus_of(1, 2));
  EXPECT_EQ(numa_cpus_of_rank({1, 2}, 1, 2, root_.path()), std::set{2});
}

TEST_F(StandInSystem, GivesFewRanksSeveralNodes) {
  write("sys/devices/system/node/online", "0-7");
  for (const int node : all_) {
    write("sys/devices/system/node/node" + std::to_string(node) + "/cpulist", std::to_string(node));
  }
  EXPECT_EQ(cpus_of(1, 2), (std::set{4, 5, 6, 7}));
}

TEST_F(StandInSystem, BindsNoRankWhereThatCouldHurt) {
  write_two_sockets();
  EXPECT_TRUE(cpus_of(0, 1).empty());
  EXPECT_TRUE(cpus_of(0, 3).empty());
  EXPECT_TRUE(numa_cpus_of_rank({0, 1, 2}, 0, 2, root_.path()).empty());
  write("proc/self/cgroup", "0::/");
  write("sys/fs/cgroup/cpu.max", "200000 100000");
  EXPECT_TRUE(cpus_of(0, 2).empty());
  write("sys/fs/cgroup/cpu.max", "max 100000");
  EXPECT_FALSE(cpus_of(0, 2).empty());
  write("dev/nvidiactl", "");
  EXPECT_TRUE(cpus_of(0, 2).empty());
}

TEST(BindToCpus, SetsTheAffinityUnlessTheSetIsEmpty) {
  const std::jthread thread([all = cpus_by_affinity()] {
    bind_to_cpus({});
    EXPECT_EQ(cpus_by_affinity(), all);
    bind_to_cpus({*all.rbegin()});
    EXPECT_EQ(cpus_by_affinity(), std::set{*all.rbegin()});
  });
}

}  // namespace
}  // namespace rhea
