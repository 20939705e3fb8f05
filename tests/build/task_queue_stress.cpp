// Stresses the task queue with plain, unsynchronized data, for the thread sanitizer.
//
// The sanitizer cannot see libgomp's barriers, so this file stands in for the few OpenMP functions that the queue calls, with
// std::thread. With the argument "race", the stages do not wait, which the sanitizer must report.
#include "rhea/ops/cpu/task_queue.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <numeric>
#include <stdexcept>
#include <string_view>
#include <thread>
#include <vector>

namespace {

using rhea::ops::cpu::run_stages;
using rhea::ops::cpu::run_tasks;

thread_local int team_thread = -1, max_threads = 1;

void require(bool holds, const char* what) {
  if (!holds) {
    std::fprintf(stderr, "failed: %s\n", what);
    std::_Exit(1);
  }
}

// Lets other threads run even on one core, and makes those that wait fall asleep.
void nap() {
  std::this_thread::sleep_for(std::chrono::microseconds(100));
}

// Returns whether several workers ran tasks.
bool check_stages(std::int64_t count, bool waits) {
  std::vector<std::int64_t> left(count), right(count), sums(count);
  std::vector<int> scratch(std::min<std::int64_t>(max_threads, 3 * count));
  const auto fill_left = [&](std::int64_t task, int worker) {
    nap();
    left[task] += 1;
    ++scratch.at(worker);
  };
  const auto fill_right = [&](std::int64_t task, int /*worker*/) {
    run_tasks(2, [&](std::int64_t /*task*/, int worker) { right[task] += 1 + worker; });
  };
  const auto add = [&](std::int64_t task, int worker) {
    sums[task] = std::inner_product(left.begin(), left.end(), right.begin(), std::int64_t{0});
    ++scratch.at(worker);
  };
  run_stages({{count, fill_left}, {count, fill_right, false}, {0, {}, waits}, {count, add, false}});
  require(std::ranges::count(sums, 2 * count) == count, "a stage sees each earlier task once");
  return std::ranges::max(scratch) < 2 * count;
}

void check_exception(std::int64_t count) {
  const auto fail = [](std::int64_t /*task*/, int /*worker*/) {
    nap();
    throw std::runtime_error("thrown");
  };
  try {
    run_stages({{count, fail}, {count, [](std::int64_t, int) { require(false, "later stages are skipped"); }}});
    require(false, "the caller gets the exception");
  } catch (const std::runtime_error& error) {
    require(std::string_view(error.what()) == "thrown", "the exception is the task's");
  }
}

void stress(int threads, bool waits) {
  max_threads = threads;
  int shared_regions = 0;
  for (std::int64_t round = 0; round < 60; ++round) {
    shared_regions += check_stages(1 + (round * 7 + 19) % 30, waits) ? 1 : 0;
    check_exception(1 + round % 5);
  }
  require(shared_regions > 0, "several threads take tasks");
}

}  // namespace

namespace at {
int get_num_threads() {
  return max_threads;
}
}  // namespace at

extern "C" {
int omp_in_parallel() {
  return team_thread >= 0 ? 1 : 0;
}
int omp_get_thread_num() {
  return team_thread;
}
void omp_set_num_threads(int threads) {
  max_threads = threads;
}
void GOMP_parallel(void (*body)(void*), void* data, unsigned threads, unsigned /*flags*/) {
  const auto run = [=](int thread) {
    team_thread = thread;
    body(data);
    team_thread = -1;
  };
  std::vector<std::jthread> team;
  for (unsigned thread = 1; thread < threads; ++thread) {
    team.emplace_back(run, thread);
  }
  run(0);
}
}

int main(int argc, char** argv) {
  const bool waits = argc < 2 || std::string_view(argv[1]) != "race";
  std::vector<std::jthread> callers;
  for (const int threads : {2, 3, 8}) {
    callers.emplace_back(stress, threads, waits);
  }
}
