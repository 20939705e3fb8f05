// What the control collectives of many ranks give and cost.
#include "rhea/config/train_config.h"
#include "rhea/distributed/ranks.h"
#include "rhea/distributed/world.h"
#include "rhea/train/build.h"
#include "tests/unit/distributed/ranks.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/full.h>
#include <gtest/gtest.h>

#include <filesystem>

namespace rhea {
namespace {

int count_open_sockets() {
  int sockets = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code is_closed;
    sockets += std::filesystem::read_symlink(entry.path(), is_closed).string().starts_with("socket:") ? 1 : 0;
  }
  return sockets;
}

void expect_right_control_collectives(ProcessGroup& group) {
  const std::int64_t size = group.size();
  const std::int64_t rank = group.rank();
  EXPECT_EQ(all_reduce(group, rank, ReduceOp::kSum), size * (size - 1) / 2);
  EXPECT_EQ(all_reduce(group, -0.5 * static_cast<double>(rank), ReduceOp::kMin), -0.5 * static_cast<double>(size - 1));
  at::Tensor many = at::arange(2000, at::kLong).add(rank);
  group.all_reduce(many, ReduceOp::kMax);
  EXPECT_TRUE(many.equal(at::arange(2000, at::kLong).add(size - 1)));
  const auto text_of = [](std::int64_t of) { return std::string(of * of * 7 % 1000, static_cast<char>(255 - of)); };
  const std::vector<std::string> texts = all_gather(group, text_of(rank));
  for (std::int64_t other = 0; other < size; ++other) {
    EXPECT_EQ(texts.at(other), text_of(other));
  }
  at::Tensor sent = at::full({3}, rank, at::kLong);
  group.broadcast(sent, /*root=*/0);
  EXPECT_EQ(sent.sum().item<std::int64_t>(), 0);
  group.barrier();
}

TEST(ControlTraffic, IsRightIfTheTreeIsIncomplete) {
  EXPECT_EQ(run_ranks(5, [] { expect_right_control_collectives(World({.device = "cpu"}).group()); }), std::vector(5, 0));
}

TEST(ControlTraffic, AGroupOf32RanksOpensFewSockets) {
  const auto body = [] {
    const World world({.device = "cpu"});
    world.group().barrier();
    const int before = count_open_sockets();
    const auto group = world.ranks().background_group("counted");
    expect_right_control_collectives(*group);
    EXPECT_LE(count_open_sockets() - before, 12);
    world.group().barrier();
  };
  EXPECT_EQ(run_ranks(32, body), std::vector(32, 0));
}

TEST(ControlTraffic, TheRanksOfAnExpertGroupAreNeighbors) {
  const auto body = [] {
    const World world({.device = "cpu"});
    const Mesh mesh = build_mesh(world, {.data_parallel_shard_degree = 4, .expert_parallel_degree = 2});
    const int first = world.rank() / 2 * 2;
    EXPECT_EQ(all_gather(mesh.group(kExpertParallel), std::to_string(world.rank())),
              (std::vector{std::to_string(first), std::to_string(first + 1)}));
  };
  EXPECT_EQ(run_ranks(4, body), std::vector(4, 0));
}

}  // namespace
}  // namespace rhea
