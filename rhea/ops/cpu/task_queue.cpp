#include "rhea/ops/cpu/task_queue.h"

#include "rhea/ops/cpu/team_governor.h"

#include <ATen/Parallel.h>
#include <c10/util/ScopeExit.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <utility>

#if __has_include(<omp.h>)
#include <omp.h>
#else  // as in clang-tidy
extern "C" int omp_get_thread_num();
extern "C" int omp_in_parallel();
extern "C" void omp_set_num_threads(int threads);
#endif

// Exported by libtorch_cpu where it is built with MKL; null elsewhere.
extern "C" __attribute__((weak)) int MKL_Set_Num_Threads_Local(int threads);

namespace rhea::ops::cpu {
namespace {

using QueueClock = TeamGovernor::Clock;

int exchange_mkl_threads(int threads) {
  return MKL_Set_Num_Threads_Local != nullptr ? MKL_Set_Num_Threads_Local(threads) : 0;
}

// OpenMP keeps a team for each thread that starts regions, so this state is per thread too.
struct TeamState {
  bool is_started = false;
  bool is_lost = false;  // in a forked child, where OpenMP would wait forever for the parent's threads
  bool is_in_region = false;
  const ScopedTaskRunner::Runner* runner = nullptr;
  TeamGovernor governor;
};

TeamState& team_state() {
  thread_local TeamState state;
  return state;
}

void forget_team_after_fork() {
  if (team_state().is_started) {
    team_state().is_lost = true;
    omp_set_num_threads(1);  // for libtorch's own regions
    exchange_mkl_threads(1);
  }
}

// The tasks of one region, numbered across its stages.
class RegionQueue {
 public:
  RegionQueue(std::span<const Stage> stages, int threads) : stages_(stages), threads_(threads) {
    for (const Stage& stage : stages) {
      awaited_ = stage.waits ? total_ : awaited_;
      total_ += stage.tasks;
    }
  }

  // Runs tasks until none is left, or until the deadline.
  void work(int thread, QueueClock::time_point deadline = kNever) {
    std::int64_t ticket = take_ticket(deadline);
    if (ticket >= total_) {
      return;
    }
    const ScopedThreadCount serial_libraries(1);
    QueueClock::time_point begin = QueueClock::now();
    const int worker = total_ < threads_ ? static_cast<int>(ticket) : thread;
    std::int64_t first = 0, needed = 0;
    for (const Stage& stage : stages_) {
      needed = stage.waits ? first : needed;
      std::int64_t finished = 0;
      for (; ticket < first + stage.tasks; ticket = take_ticket(deadline), ++finished) {
        if (finished == 0) {
          begin += wait_for(needed);
        }
        run(stage, ticket - first, worker);
      }
      if (finished > 0 && first < awaited_) {
        report(finished);
      }
      first += stage.tasks;
    }
    if (deadline == kNever) {
      busy_ += (QueueClock::now() - begin).count();
    }
  }

  [[nodiscard]] bool has_tasks_left() const { return next_ < total_; }

  // Returns the time that the threads without a deadline spent on tasks.
  [[nodiscard]] QueueClock::duration busy_time() const { return QueueClock::duration(busy_.load()); }

  void rethrow() const {
    if (error_) {
      std::rethrow_exception(error_);
    }
  }

 private:
  static constexpr std::chrono::microseconds kLongestSpin{50};  // about the cost of sleeping and waking
  static constexpr QueueClock::time_point kNever = QueueClock::time_point::max();

  std::int64_t take_ticket(QueueClock::time_point deadline) {
    const bool is_over = deadline != kNever && QueueClock::now() >= deadline;
    return is_over ? total_ : next_.fetch_add(1, std::memory_order_relaxed);
  }

  void run(const Stage& stage, std::int64_t task, int worker) {
    if (has_failed_) {
      return;
    }
    try {
      stage.run(task, worker);
    } catch (...) {
      if (!has_failed_.exchange(true)) {
        error_ = std::current_exception();
      }
    }
  }

  void report(std::int64_t finished) {
    finished_ += finished;
    if (sleepers_ > 0) {
      const std::scoped_lock lock(mutex_);
      progress_.notify_all();
    }
  }

  // Waits for the first `count` tasks, and returns how long. Counting suffices: no later task starts before they have finished.
  QueueClock::duration wait_for(std::int64_t count) {
    const auto is_ready = [&] { return finished_ >= count; };
    if (is_ready()) {
      return {};
    }
    const QueueClock::time_point begin = QueueClock::now();
    while (!is_ready()) {
      if (QueueClock::now() - begin > kLongestSpin) {
        std::unique_lock lock(mutex_);
        ++sleepers_;
        progress_.wait(lock, is_ready);
        --sleepers_;
      }
    }
    return QueueClock::now() - begin;
  }

  std::span<const Stage> stages_;
  int threads_;
  std::int64_t total_ = 0;
  std::int64_t awaited_ = 0;  // tasks that a later stage waits for
  std::atomic<bool> has_failed_ = false;
  std::exception_ptr error_;
  alignas(64) std::atomic<std::int64_t> next_ = 0;
  std::atomic<QueueClock::rep> busy_ = 0;
  alignas(64) std::atomic<std::int64_t> finished_ = 0;
  std::atomic<int> sleepers_ = 0;
  std::mutex mutex_;
  std::condition_variable progress_;
};

bool has_concurrent_tasks(std::span<const Stage> stages) {
  std::int64_t concurrent = 0;
  for (const Stage& stage : stages) {
    concurrent = stage.tasks + (stage.waits ? 0 : concurrent);
    if (concurrent > 1) {
      return true;
    }
  }
  return false;
}

void run_on_team(std::span<const Stage> stages, int threads) {
  [[maybe_unused]] static const int registered = pthread_atfork(nullptr, nullptr, forget_team_after_fork);
  team_state().is_started = true;
  RegionQueue queue(stages, threads);
  TeamGovernor& governor = team_state().governor;
  queue.work(0, governor.paused_until());
  if (queue.has_tasks_left()) {
    const QueueClock::time_point begin = QueueClock::now();
    // Always the whole team: libgomp ends the threads that a smaller region leaves out, and has to start them again.
#pragma omp parallel num_threads(threads)
    queue.work(omp_get_thread_num());
    governor.record(begin, QueueClock::now(), queue.busy_time());
  }
  queue.rethrow();
}

}  // namespace

int num_workers() {
  const TeamState& state = team_state();
  return state.is_in_region || state.is_lost || omp_in_parallel() != 0 ? 1 : at::get_num_threads();
}

std::int64_t num_tasks_for(std::int64_t work, std::int64_t grain) {
  constexpr std::int64_t kRangesPerWorker = 4;
  const std::int64_t workers = num_workers();
  const std::int64_t tasks = std::max<std::int64_t>(1, work / std::max<std::int64_t>(1, grain));
  if (workers == 1 || tasks <= workers) {
    return std::min(tasks, workers);
  }
  return std::min(tasks / workers, kRangesPerWorker) * workers;  // no thread idles in the last round
}

void run_inline(std::span<const Stage> stages) {
  for (const Stage& stage : stages) {
    for (std::int64_t task = 0; task < stage.tasks; ++task) {
      stage.run(task, 0);
    }
  }
}

void run_stages(std::span<const Stage> stages) {
  const int threads = has_concurrent_tasks(stages) ? num_workers() : 1;
  if (threads == 1) {
    run_inline(stages);
    return;
  }
  TeamState& state = team_state();
  state.is_in_region = true;
  const auto leave = c10::make_scope_exit([&state] { state.is_in_region = false; });
  if (state.runner != nullptr) {
    const ScopedThreadCount serial_libraries(1);
    (*state.runner)(stages);
  } else {
    run_on_team(stages, threads);
  }
}

void run_stages(std::initializer_list<Stage> stages) {
  run_stages(std::span(stages.begin(), stages.size()));
}

void run_tasks(std::int64_t tasks, TaskFunction run) {
  run_stages({Stage{.tasks = tasks, .run = std::move(run)}});
}

Stage range_stage(std::int64_t size, std::int64_t grain, RangeFunction run) {
  const std::int64_t tasks = size > 0 ? num_tasks_for(size, grain) : 0;
  return {.tasks = tasks, .run = [size, tasks, range = std::move(run)](std::int64_t task, int /*worker*/) {
            range(size * task / tasks, size * (task + 1) / tasks);
          }};
}

void run_ranges(std::int64_t size, std::int64_t grain, RangeFunction run) {
  run_stages({range_stage(size, grain, std::move(run))});
}

ScopedThreadCount::ScopedThreadCount(int threads)
    : previous_(at::get_num_threads()), previous_of_mkl_(exchange_mkl_threads(threads)) {
  omp_set_num_threads(threads);
}

ScopedThreadCount::~ScopedThreadCount() {
  omp_set_num_threads(previous_);
  exchange_mkl_threads(previous_of_mkl_);
}

ScopedTaskRunner::ScopedTaskRunner(Runner runner)
    : runner_(std::move(runner)), previous_(std::exchange(team_state().runner, &runner_)) {}

ScopedTaskRunner::~ScopedTaskRunner() {
  team_state().runner = previous_;
}

}  // namespace rhea::ops::cpu
