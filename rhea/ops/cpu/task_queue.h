// The task queue that all CPU kernels share. A call is one parallel region on libtorch's OpenMP team, so a process has one thread
// pool. Threads take tasks in order as they become free: put long tasks first, and make several per thread.
//
// Any thread may run any task, and one thread may run them all. So a task must never wait for another except through stages, and
// its result must not depend on `worker`. Thread-local state, such as the grad mode, does not reach the other threads.
// Calls from inside a region run inline. After an exception the remaining tasks are skipped, and the caller gets the first one.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>

namespace rhea::ops::cpu {

// `worker` indexes scratch memory: tasks of one call that run at the same time have different values. It is below num_workers(),
// and below the call's total number of tasks.
using TaskFunction = std::function<void(std::int64_t task, int worker)>;

struct Stage {
  std::int64_t tasks = 0;
  TaskFunction run;
  bool waits = true;  // for all earlier stages; if false, only for those that the previous stage waits for
};

// Returns the most threads that a call from this thread would use: 1 inside a region.
int num_workers();

// Returns how many tasks to split `work` into: several per worker, each with about `grain` or more. At least 1.
std::int64_t num_tasks_for(std::int64_t work, std::int64_t grain);

// Runs the stages in one region. If no two tasks could run at the same time, it starts no region.
void run_stages(std::span<const Stage> stages);
void run_stages(std::initializer_list<Stage> stages);

void run_tasks(std::int64_t tasks, TaskFunction run);

// Splits [0, size) into num_tasks_for(size, grain) ranges of nearly equal length. Their bounds depend on the thread count.
using RangeFunction = std::function<void(std::int64_t begin, std::int64_t end)>;
Stage range_stage(std::int64_t size, std::int64_t grain, RangeFunction run);
void run_ranges(std::int64_t size, std::int64_t grain, RangeFunction run);

// While it exists, this thread's regions go to `runner` instead of the team. The runner must run every task on the calling
// thread. Tests count and reorder tasks with it, and benchmarks/work_span.py times them.
class ScopedTaskRunner {
 public:
  using Runner = std::function<void(std::span<const Stage>)>;

  explicit ScopedTaskRunner(Runner runner);
  ScopedTaskRunner(const ScopedTaskRunner&) = delete;
  ScopedTaskRunner& operator=(const ScopedTaskRunner&) = delete;
  ~ScopedTaskRunner();

 private:
  Runner runner_;
  const Runner* previous_;
};

// While it exists, the regions that this thread starts have `threads` threads: the queue's, libtorch's and MKL's.
class ScopedThreadCount {
 public:
  explicit ScopedThreadCount(int threads);
  ScopedThreadCount(const ScopedThreadCount&) = delete;
  ScopedThreadCount& operator=(const ScopedThreadCount&) = delete;
  ~ScopedThreadCount();

 private:
  int previous_, previous_of_mkl_;
};

// Runs all tasks in order on this thread, as worker 0.
void run_inline(std::span<const Stage> stages);

}  // namespace rhea::ops::cpu
