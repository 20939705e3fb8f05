// Real Gloo groups: the ranks are threads of this process that meet through a TCP store on loopback.
#include "rhea/distributed/process_group.h"

#include "rhea/core/error.h"
#include "rhea/core/socket.h"
#include "rhea/distributed/gloo.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"
#include "rhea/ops/cpu/prepare_cpu.h"

#include "ranks.h"

#include <ATen/Parallel.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/equal.h>
#include <ATen/ops/full.h>
#include <gtest/gtest.h>

#include <sched.h>

#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace rhea {
namespace {

void on_ranks(int size, const std::function<void(ProcessGroup&)>& body) {
  const Socket reservation = reserve_port();
  const int port = port_of(reservation);
  std::vector<std::thread> threads;
  for (int rank = 0; rank < size; ++rank) {
    threads.emplace_back([&, rank] {
      const auto store = open_store("127.0.0.1", port, rank, size, std::chrono::seconds(60));
      const auto watch = std::make_shared<PeerWatch>(*store, rank, size, "127.0.0.1", std::chrono::seconds(60));
      const GlooOptions options{.addresses = {"127.0.0.1"}, .timeout = std::chrono::seconds(60), .watch = watch};
      body(*make_gloo_group(store, "test", rank, size, options));
    });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
}

TEST(ProcessGroup, CollectivesOverThreeRanks) {
  on_ranks(3, [](ProcessGroup& group) {
    EXPECT_EQ(group.size(), 3);
    EXPECT_EQ(all_reduce(group, static_cast<std::int64_t>(group.rank() + 1), ReduceOp::kSum), 6);
    EXPECT_EQ(all_reduce(group, static_cast<double>(group.rank()), ReduceOp::kMax), 2.0);
    EXPECT_EQ(all_reduce(group, static_cast<double>(group.rank()), ReduceOp::kMin), 0.0);
    at::Tensor tensor = at::full({2}, group.rank(), at::kFloat);
    group.broadcast(tensor, 1);
    EXPECT_TRUE(at::equal(tensor, at::full({2}, 1, at::kFloat)));
    group.barrier();
  });
}

std::set<std::string> names_of_batch_threads() {
  std::set<std::string> names;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    if (sched_getscheduler(std::stoi(task.path().filename())) == SCHED_BATCH && std::ifstream(task.path() / "comm") >> name) {
      names.insert(name);
    }
  }
  return names;
}

TEST(ProcessGroup, OnlyTheEventLoopIsScheduledAsBatch) {
  const sched_param priority{};
  if (sched_getscheduler(0) != SCHED_OTHER || sched_setscheduler(0, SCHED_BATCH, &priority) != 0) {
    GTEST_SKIP() << "the tests run under another scheduling policy, or a sandbox has no SCHED_BATCH";
  }
  ASSERT_EQ(sched_setscheduler(0, SCHED_OTHER, &priority), 0);
  on_ranks(2, [](ProcessGroup& group) {
    group.barrier();
    EXPECT_EQ(names_of_batch_threads(), std::set<std::string>{"gloo_tcp_loop"});
    group.barrier();
  });
}

TEST(ProcessGroup, SumsManyTensorsOfAnyShapeAcrossBuckets) {
  on_ranks(2, [](ProcessGroup& group) {
    // One larger than a bucket, small ones around it, one that is no contiguous piece of memory.
    std::vector<at::Tensor> tensors = {at::full({3}, 1.0), at::full({(8 << 20) + 5}, 2.0), at::full({2, 3}, 3.0),
                                       at::arange(6, at::kFloat).view({2, 3}).t()};
    all_reduce_sum(group, tensors);
    EXPECT_TRUE(at::equal(tensors[0], at::full({3}, 2.0)));
    EXPECT_TRUE(at::equal(tensors[1], at::full({(8 << 20) + 5}, 4.0)));
    EXPECT_TRUE(at::equal(tensors[2], at::full({2, 3}, 6.0)));
    EXPECT_TRUE(at::equal(tensors[3], at::arange(6, at::kFloat).view({2, 3}).t().mul(2)));
  });
}

TEST(ProcessGroup, ASingleRankNeedsNobody) {
  const auto group = single_rank_group();
  at::Tensor tensor = at::full({2}, 5.0);
  group->all_reduce(tensor, ReduceOp::kSum);
  EXPECT_TRUE(at::equal(tensor, at::full({2}, 5.0)));
  EXPECT_EQ(all_reduce(*group, 3.5, ReduceOp::kMax), 3.5);
}

class Environment {
 public:
  Environment(std::initializer_list<std::pair<const char*, const char*>> variables) {
    for (const auto& [name, value] : variables) {
      setenv(name, value, 1);
      names_.push_back(name);
    }
  }
  ~Environment() {
    for (const char* name : names_) {
      unsetenv(name);
    }
  }

 private:
  std::vector<const char*> names_;
};

void expect_refusal(std::initializer_list<std::pair<const char*, const char*>> variables, const std::string& part) {
  const Environment environment(variables);
  try {
    World world({.device = "cpu"});
    FAIL() << "accepted";
  } catch (const UsageError& error) {
    EXPECT_NE(std::string(error.what()).find(part), std::string::npos) << error.what();
  }
}

TEST(World, RefusesAWrongEnvironment) {
  expect_refusal({{"WORLD_SIZE", "two"}}, "WORLD_SIZE=two");
  expect_refusal({{"WORLD_SIZE", "0"}}, "WORLD_SIZE");
  expect_refusal({{"WORLD_SIZE", "2"}}, "RANK");
  expect_refusal({{"WORLD_SIZE", "2"}, {"RANK", "2"}}, "RANK=2");
  expect_refusal({{"WORLD_SIZE", "2"}, {"RANK", "0"}}, "MASTER_ADDR");
  expect_refusal({{"WORLD_SIZE", "2"}, {"RANK", "0"}, {"MASTER_ADDR", "127.0.0.1"}, {"MASTER_PORT", "70000"}},
                 "MASTER_PORT=70000");
}

TEST(World, RanksOfOneHostShareItsCores) {
  const std::vector<int> ends = run_ranks(2, [] {
    const int alone = ops::cpu::num_usable_cores();
    unsetenv("OMP_NUM_THREADS");
    const World world({.device = "cpu"});
    EXPECT_EQ(at::get_num_threads(), std::max(1, alone / 2));
    world.wait_for_all();
  });
  EXPECT_EQ(ends, std::vector<int>(2, 0));
}

TEST(World, PeersThatDoNotComeAreNamed) {
  const Socket reservation = reserve_port();
  const std::string port = std::to_string(port_of(reservation));
  const Environment environment(
      {{"WORLD_SIZE", "2"}, {"RANK", "0"}, {"MASTER_ADDR", "127.0.0.1"}, {"MASTER_PORT", port.c_str()}});
  try {
    World world({.device = "cpu", .init_timeout = std::chrono::seconds(1)});
    FAIL() << "a group of one met two";
  } catch (const Error& error) {
    EXPECT_NE(std::string(error.what()).find("comm.init_timeout_seconds"), std::string::npos) << error.what();
  }
}

TEST(Mesh, EachDimensionJoinsTheRanksThatDifferInItOnly) {
  const std::vector<int> ends = run_ranks(6, [] {
    const World world({.device = "cpu"});
    const Mesh mesh(world.ranks(), {{"dp_replicate", 2}, {"tp", 3}});
    const std::int64_t row = world.rank() / 3, column = world.rank() % 3;
    EXPECT_EQ(batch_dim_info(mesh).size, 2);
    EXPECT_EQ(batch_dim_info(mesh).rank, row);
    EXPECT_EQ(mesh.size("tp"), 3);
    EXPECT_EQ(mesh.rank("tp"), column);
    EXPECT_EQ(mesh.group("tp").rank(), column);
    EXPECT_EQ(mesh.group("dp_replicate").rank(), row);
    // A digit for each rank says who took part.
    const auto digit = static_cast<std::int64_t>(std::pow(10, world.rank()));
    EXPECT_EQ(all_reduce(mesh.group("tp"), digit, ReduceOp::kSum), row == 0 ? 111 : 111000);
    EXPECT_EQ(all_reduce(mesh.group("dp_replicate"), digit, ReduceOp::kSum),
              1001 * static_cast<std::int64_t>(std::pow(10, column)));
    EXPECT_EQ(all_reduce(world.group(), digit, ReduceOp::kSum), 111111);
  });
  EXPECT_EQ(ends, std::vector<int>(6, 0));
}

TEST(Mesh, OneDimensionIsTheWorld) {
  const std::vector<int> ends = run_ranks(3, [] {
    const World world({.device = "cpu"});
    const Mesh mesh(world.ranks(), {{"dp_replicate", 3}, {"tp", 1}});
    EXPECT_EQ(&mesh.group("dp_replicate"), &world.group());
    EXPECT_EQ(batch_dim_info(mesh).rank, world.rank());
    EXPECT_EQ(mesh.group("tp").size(), 1);
    EXPECT_EQ(all_reduce(mesh.group("tp"), static_cast<std::int64_t>(world.rank()), ReduceOp::kSum), world.rank());
    world.wait_for_all();  // or one leaves while others still connect
  });
  EXPECT_EQ(ends, std::vector<int>(3, 0));
}

TEST(Mesh, DegreesMustMultiplyToTheWorld) {
  const World world({.device = "cpu"});
  const Mesh mesh(world.ranks(), {{"dp_replicate", 1}});
  EXPECT_EQ(batch_dim_info(mesh).size, 1);
  EXPECT_EQ(batch_dim_info(mesh).rank, 0);
  try {
    const Mesh wrong(world.ranks(), {{"dp_replicate", 2}});
    FAIL() << "accepted";
  } catch (const UsageError& error) {
    EXPECT_NE(std::string(error.what()).find("need 2 ranks, but there are 1"), std::string::npos) << error.what();
  }
}

}  // namespace
}  // namespace rhea
