// What the others notice when one rank ends, however it does. Each rank is a process.
#include "rhea/core/error.h"
#include "rhea/core/stop_signal.h"
#include "rhea/distributed/mesh.h"
#include "rhea/distributed/world.h"

#include "ranks.h"

#include <ATen/ops/ones.h>
#include <gtest/gtest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>

namespace rhea {
namespace {

constexpr int kKilled = 128 + SIGKILL;
constexpr int kLargeMessage = 16 << 20;

// Runs `collective` until it fails, which must be for the loss of `lost`.
void expect_loss(int lost, const std::function<void()>& collective, const std::string& how = "ended or was killed") {
  try {
    for (;;) {
      collective();
    }
  } catch (const Error& error) {
    EXPECT_EQ(error.status(), kExitPeerLost) << error.what();
    EXPECT_EQ(std::string(error.what()).find("rank " + std::to_string(lost) + " " + how), 0U) << error.what();
  }
}

void die_after(std::chrono::milliseconds time) {
  std::thread([time] {
    std::this_thread::sleep_for(time);
    raise(SIGKILL);
  }).detach();
}

// The loss may come while another rank still connects.
void expect_loss_in_world(int lost, const std::function<void(const World&)>& work) {
  expect_loss(lost, [&] { work(World({.device = "cpu"})); });
}

TEST(LostRank, AllOthersLeaveALargeAllReduce) {
  const std::vector<int> ends = run_ranks(4, [] {
    expect_loss_in_world(2, [](const World& world) {
      if (world.rank() == 2) {
        die_after(std::chrono::milliseconds(100));
      }
      at::Tensor tensor = at::ones({kLargeMessage});
      for (;;) {
        world.group().all_reduce(tensor, ReduceOp::kSum);
      }
    });
  });
  EXPECT_EQ(ends, (std::vector<int>{0, 0, kKilled, 0}));
}

TEST(LostRank, RankZeroIsMissedLikeAnyOther) {
  const std::vector<int> ends = run_ranks(3, [] {
    expect_loss_in_world(0, [](const World& world) {
      if (world.rank() == 0) {
        die_after(std::chrono::milliseconds(100));
      }
      at::Tensor tensor = at::ones({kLargeMessage});
      for (;;) {
        world.group().broadcast(tensor, 0);  // half a message cannot be woken
      }
    });
  });
  EXPECT_EQ(ends, (std::vector<int>{kKilled, 0, 0}));
}

TEST(LostRank, GroupsWithoutItEndToo) {
  const std::vector<int> ends = run_ranks(4, [] {
    expect_loss_in_world(3, [](const World& world) {
      const Mesh mesh(world.ranks(), {{"dp_replicate", 2}, {"tp", 2}});
      if (world.rank() == 3) {
        die_after(std::chrono::milliseconds(100));
      }
      for (;;) {
        mesh.group("tp").barrier();  // ranks 0 and 1 meet here without the others
      }
    });
  });
  EXPECT_EQ(ends, (std::vector<int>{0, 0, 0, kKilled}));
}

TEST(LostRank, AnErrorIsALossToTheOthers) {
  const std::vector<int> ends = run_ranks(3, [] {
    if (std::string(std::getenv("RANK")) != "1") {
      expect_loss_in_world(1, [](const World& world) { world.group().barrier(); });
      return;
    }
    try {
      const World world({.device = "cpu"});
      fail("the disk is full");
    } catch (const Error& error) {
      EXPECT_STREQ(error.what(), "the disk is full");
    }
  });
  EXPECT_EQ(ends, std::vector<int>(3, 0));
}

TEST(LostRank, OneThatHasFinishedIsNotLost) {
  const std::vector<int> ends = run_ranks(3, [] {
    const World world({.device = "cpu"});
    const auto others = world.rank() == 0 ? nullptr : world.ranks().subgroup("others", {1, 2});
    world.group().barrier();
    if (world.rank() == 0) {
      return;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(300));
    EXPECT_EQ(all_reduce(*others, std::int64_t{1}, ReduceOp::kSum), 2);
  });
  EXPECT_EQ(ends, std::vector<int>(3, 0));
}

// One prepares data, or writes the last checkpoint: that is no step of training, and has no time limit.
TEST(LostRank, ABarrierWaitsForALateOneHoweverLongThatTakes) {
  const std::vector<int> ends = run_ranks(2, [] {
    const World world({.device = "cpu", .train_timeout = std::chrono::seconds(1)});
    if (world.rank() == 0) {
      std::this_thread::sleep_for(std::chrono::seconds(3));
    }
    world.wait_for_all();
    EXPECT_EQ(all_reduce(world.group(), std::int64_t{1}, ReduceOp::kSum), 2) << "and the group is as good as before";
  });
  EXPECT_EQ(ends, (std::vector<int>{0, 0}));
}

TEST(LostRank, OneThatIsBusyForTooLongIsNamed) {
  const std::vector<int> ends = run_ranks(3, [] {
    const World world({.device = "cpu", .train_timeout = std::chrono::seconds(1)});
    if (world.rank() == 1) {
      std::this_thread::sleep_for(std::chrono::seconds(3));
    }
    expect_loss(1, [&] { all_reduce(world.group(), std::int64_t{1}, ReduceOp::kSum); }, "hangs: ");
  });
  EXPECT_EQ(ends, std::vector<int>(3, 0));
}

void expect_stopped_one_is_named(int stopped) {
  const std::vector<int> ends = run_ranks(3, [stopped] {
    const World world({.device = "cpu", .train_timeout = std::chrono::seconds(1)});
    const auto process = all_reduce(world.group(), std::int64_t{world.rank() == stopped ? getpid() : 0}, ReduceOp::kSum);
    if (world.rank() == stopped) {
      raise(SIGSTOP);
    }
    expect_loss(stopped, [&] { world.group().all_gather({at::ones({3})}).wait(); }, "hangs: ");
    // Only the second survivor kills it. Otherwise that one could find it dead instead of stopped.
    const auto marker = std::filesystem::temp_directory_path() / ("rhea-stopped-" + std::to_string(process));
    if (!std::filesystem::create_directory(marker)) {
      std::filesystem::remove(marker);
      kill(static_cast<pid_t>(process), SIGKILL);
    }
  });
  std::vector<int> expected(3, 0);
  expected[static_cast<std::size_t>(stopped)] = kKilled;
  EXPECT_EQ(ends, expected);
}

TEST(LostRank, OneThatIsStoppedIsNamed) {
  expect_stopped_one_is_named(2);
}

TEST(LostRank, RankZeroIsNamedWhenItIsStopped) {
  expect_stopped_one_is_named(0);
}

int write_to_closed_socket() {
  int ends[2];
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  close(ends[1]);
  return write(ends[0], "x", 1) < 0 ? errno : 0;
}

void close_output() {
  int ends[2];
  if (pipe(ends) == 0) {
    close(ends[0]);
    dup2(ends[1], STDOUT_FILENO);
  }
}

volatile std::sig_atomic_t stops = 0;

TEST(BrokenPipe, OfAPeerIsAnError) {
  const World world({.device = "cpu"});
  EXPECT_EQ(write_to_closed_socket(), EPIPE);
}

TEST(BrokenPipe, OfTheOutputEndsTheProgram) {
  const auto print = [] {
    const World world({.device = "cpu"});
    close_output();
    for (int i = 0; i < 3; ++i) {
      if (write(STDOUT_FILENO, "x", 1) > 0) {
        std::_Exit(1);
      }
    }
    std::_Exit(stops == 1 ? 0 : 2);
  };
  EXPECT_EXIT(print(), testing::KilledBySignal(SIGPIPE), "");
  EXPECT_EXIT(
      {
        signal(SIGTERM, [](int) { stops = stops + 1; });
        print();
      },
      testing::ExitedWithCode(0), "");
}

TEST(BrokenPipe, IsNoSecondRequestToStop) {
  EXPECT_EXIT(
      {
        install_stop_signals();
        const World world({.device = "cpu"});
        raise(SIGTERM);
        std::this_thread::sleep_for(std::chrono::milliseconds(1100));  // from now on another one would end the program
        close_output();
        std::_Exit(write(STDOUT_FILENO, "x", 1) < 0 ? 0 : 1);
      },
      testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace rhea
