// tests/build/task_queue_test.py tests the queue's synchronization.
#include "rhea/ops/cpu/task_queue.h"

#include "compare.h"
#include "rhea/ops/attention.h"
#include "rhea/ops/cpu/team_governor.h"
#include "rhea/ops/tree_attention.h"

#include <ATen/Parallel.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <numeric>

namespace rhea::ops::cpu {
namespace {

TEST(TaskQueue, RangesCoverEveryIndexOnce) {
  const ScopedThreadCount threads(3);
  for (const std::int64_t size : {0, 1, 7, 1000}) {
    std::vector<int> visits(size);
    run_ranges(size, 2, [&](std::int64_t begin, std::int64_t end) {
      std::for_each(visits.begin() + begin, visits.begin() + end, [](int& count) { ++count; });
    });
    EXPECT_EQ(visits, std::vector<int>(size, 1));
  }
}

TEST(TaskQueue, TasksSeeOneThread) {
  const ScopedThreadCount threads(3);
  run_tasks(20, [](std::int64_t /*task*/, int /*worker*/) {
    EXPECT_EQ(num_workers(), 1);
    EXPECT_EQ(at::get_num_threads(), 1);
  });
  EXPECT_EQ(num_workers(), 3);
}

TEST(TaskQueue, RunsInAForkedChild) {
  const ScopedThreadCount threads(2);
  std::atomic<int> count = 0;
  const auto run = [&] { run_tasks(8, [&](std::int64_t /*task*/, int /*worker*/) { ++count; }); };
  run();
  const pid_t child = fork();
  if (child == 0) {
    alarm(30);
    run();
    _exit(count == 16 ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}

TEST(TeamGovernor, PausesOnlyATeamThatStaysSlowerThanOneThread) {
  using std::chrono::milliseconds;
  TeamGovernor governor;
  TeamGovernor::Clock::time_point now;
  const auto pause_after = [&](int regions, int busy) {
    for (int region = 0; region < regions; ++region) {
      now = std::max(now, governor.paused_until()) + milliseconds(10);
      governor.record(now - milliseconds(10), now, milliseconds(busy));
    }
    return std::max<std::int64_t>(0, (governor.paused_until() - now) / milliseconds(1));
  };
  EXPECT_EQ(pause_after(10, 18), 0);
  EXPECT_EQ(pause_after(1, 5), 0);
  EXPECT_EQ(pause_after(1, 5), 16);
  EXPECT_EQ(pause_after(100, 5), 256);
  EXPECT_EQ(pause_after(10, 18), 0);
  EXPECT_EQ(pause_after(1, 5), 0);
}

struct AttentionTasksRun {
  std::vector<at::Tensor> results;
  std::int64_t fewest_tasks = 1 << 30;  // of a region
};

// Runs each stage's tasks last to first.
AttentionTasksRun run_attention_tasks(const Op& op, std::int64_t seq, int threads, at::ScalarType dtype = at::kFloat) {
  AttentionTasksRun run;
  const ScopedThreadCount count(threads);
  const ScopedTaskRunner runner([&](std::span<const Stage> stages) {
    std::int64_t tasks = 0;
    for (const Stage& stage : stages) {
      tasks += stage.tasks;
      for (std::int64_t task = stage.tasks - 1; task >= 0; --task) {
        stage.run(task, static_cast<int>(task % threads));
      }
    }
    run.fewest_tasks = std::min(run.fewest_tasks, tasks);
  });
  run.results = run_with_gradients(op, {random_tensor({1, seq, 4, 24}, 1, dtype), random_tensor({1, seq, 2, 24}, 2, dtype),
                                        random_tensor({1, seq, 2, 24}, 3, dtype)});
  return run;
}

TEST(AttentionTasks, GiveTheSameBitsHoweverTheyAreSplit) {
  constexpr std::int64_t kTokens = 531;
  std::vector<std::int32_t> parents(kTokens);
  std::iota(parents.begin(), parents.end(), -1);
  parents[90] = parents[300] = parents[410] = 20;
  const std::vector<Op> ops = {[](const auto& in) { return causal_attention(in[0], in[1], in[2], {}); },
                               [](const auto& in) { return causal_attention(in[0], in[1], in[2], {}, 70); },
                               [&](const auto& in) { return tree_attention(in[0], in[1], in[2], parents, 0); }};
  for (const Op& op : ops) {
    for (const at::ScalarType dtype : {at::kFloat, at::kBFloat16}) {
      const std::vector<at::Tensor> alone = run_attention_tasks(op, kTokens, 1, dtype).results;
      for (const int threads : {2, 3, 8}) {  // by head, by tokens in three waves, and in one
        const std::vector<at::Tensor> split = run_attention_tasks(op, kTokens, threads, dtype).results;
        EXPECT_TRUE(std::ranges::equal(alone, split, &at::Tensor::equal)) << threads << " threads, " << dtype;
      }
    }
  }
}

TEST(AttentionTasks, GrowWithTheTokens) {
  const Op op = [](const auto& in) { return causal_attention(in[0], in[1], in[2], {}); };
  EXPECT_EQ(run_attention_tasks(op, 512, 8).fewest_tasks, 2 * run_attention_tasks(op, 256, 8).fewest_tasks);
}

}  // namespace
}  // namespace rhea::ops::cpu
