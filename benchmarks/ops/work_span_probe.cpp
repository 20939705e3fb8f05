// The probe of benchmarks/work_span.py, loaded with LD_PRELOAD. It times the tasks of Rhea's queue, and each thread's share of
// all other OpenMP regions, in thread CPU time. It writes these lines to $WORK_SPAN_TRACE, with times in nanoseconds:
//   region SERIAL WORK SPAN TASKS BARRIERS CALLER...  SERIAL is the time since the last line; callers are offsets in librhea.so
//   step SERIAL TOKENS                                ends a step; TOKENS is 0 in training
// Rhea's symbols are bound lazily, so that Python can load the probe too. Interposed functions can only share global state.
#include "rhea/inference/engine.h"
#include "rhea/ops/cpu/task_queue.h"

#include <dlfcn.h>
#include <execinfo.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace {

using Nanoseconds = std::int64_t;
using RegionBody = void (*)(void*);

template <class Function>
Function* original(const char* library, const char* name) {
  void* found = dlsym(dlopen(library, RTLD_LAZY | RTLD_NOLOAD), name);
  if (found == nullptr) {
    std::fprintf(stderr, "work_span_probe: %s has no %s\n", library, name);
    std::_Exit(1);
  }
  return reinterpret_cast<Function*>(found);
}

template <class Function>
Function* from_openmp(const char* name) {
  return original<Function>("libgomp.so.1", name);
}

Nanoseconds raw_lap() {
  thread_local Nanoseconds last = 0;
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  const Nanoseconds now = time.tv_sec * 1'000'000'000 + time.tv_nsec;
  return now - std::exchange(last, now);
}

// Returns this thread's CPU time since the last call, without the cost of reading the clock.
Nanoseconds lap() {
  static const Nanoseconds clock_cost = [] {
    std::vector<Nanoseconds> costs(1001);
    std::ranges::generate(costs, raw_lap);
    std::ranges::sort(costs);
    return costs[costs.size() / 2];
  }();
  return std::max<Nanoseconds>(0, raw_lap() - clock_cost);
}

// One thread's part in a region.
struct Share {
  int thread = 0, team = 1;
  bool is_simulated = true;
  std::vector<Nanoseconds> phases = {};  // between barriers
};

thread_local Share* current_share = nullptr;
thread_local std::ofstream* trace = nullptr;  // on the thread that runs the steps

struct RegionCost {
  Nanoseconds serial = 0, work = 0, span = 0;
  std::int64_t tasks = 0;
  std::int64_t barriers = 1;  // including the region's end
};

void write_callers() {
  static std::map<void*, Dl_info> modules;
  std::array<void*, 32> frames{};
  const int depth = backtrace(frames.data(), frames.size());
  for (void* frame : std::span(frames).first(depth)) {
    const auto [entry, is_new] = modules.try_emplace(frame);
    Dl_info& module = entry->second;
    if (is_new) {
      dladdr(frame, &module);
    }
    if (module.dli_fname != nullptr && std::string_view(module.dli_fname).ends_with("librhea.so")) {
      *trace << ' ' << static_cast<char*>(frame) - static_cast<char*>(module.dli_fbase);
    }
  }
}

void write_region(const RegionCost& cost) {
  static const bool wants_callers = std::getenv("WORK_SPAN_CALLERS") != nullptr;
  *trace << "region " << cost.serial << ' ' << cost.work << ' ' << cost.span << ' ' << cost.tasks << ' ' << cost.barriers;
  if (wants_callers) {
    write_callers();
  }
  *trace << '\n';
  lap();
}

int team_size() {
  static auto* const max_threads = from_openmp<int()>("omp_get_max_threads");
  return max_threads();
}

// Runs each task as the worker that would be free first.
void time_stages(std::span<const rhea::ops::cpu::Stage> stages, int threads) {
  RegionCost cost{.serial = lap()};
  std::vector<Nanoseconds> busy_until(threads);
  Share alone;
  current_share = &alone;
  for (const rhea::ops::cpu::Stage& stage : stages) {
    if (stage.waits && cost.tasks > 0) {
      ++cost.barriers;
      std::ranges::fill(busy_until, cost.span);
    }
    for (std::int64_t task = 0; task < stage.tasks; ++task, ++cost.tasks) {
      const auto worker = std::ranges::min_element(busy_until);
      stage.run(task, static_cast<int>(worker - busy_until.begin()));
      const Nanoseconds time = lap();
      *worker += time;
      cost.work += time;
      cost.span = std::max(cost.span, *worker);
    }
  }
  current_share = nullptr;
  write_region(cost);
}

void time_share(Share& share, RegionBody body, void* data) {
  current_share = &share;
  lap();
  body(data);
  share.phases.push_back(lap());
  current_share = nullptr;
}

void start_team(RegionBody body, void* data, unsigned threads) {
  static auto* const start = from_openmp<void(RegionBody, void*, unsigned, unsigned)>("GOMP_parallel");
  start(body, data, threads, 0);
}

int real_thread() {
  static auto* const thread = from_openmp<int()>("omp_get_thread_num");
  return thread();
}

// at::parallel_for names no team size and has no barrier. Once a call has shown that, its shares run in turn on this thread.
std::vector<Share> time_shares(RegionBody body, void* data, unsigned threads) {
  static std::map<RegionBody, bool> has_no_barrier;
  const int team = threads == 0 ? team_size() : static_cast<int>(threads);
  const bool is_simulated = threads == 0 && has_no_barrier[body];
  std::vector<Share> shares(team);
  auto run = [&](int thread) {
    shares[thread] = {.thread = thread, .team = team, .is_simulated = is_simulated};
    time_share(shares[thread], body, data);
  };
  if (is_simulated) {
    for (int thread = 0; thread < team; ++thread) {
      run(thread);
    }
  } else {
    start_team([](void* function) { (*static_cast<decltype(run)*>(function))(real_thread()); }, &run, team);
    has_no_barrier[body] = shares[0].phases.size() == 1;
  }
  return shares;
}

void time_region(RegionBody body, void* data, unsigned threads) {
  RegionCost cost{.serial = lap()};
  const std::vector<Share> shares = time_shares(body, data, threads);
  cost.barriers = std::ssize(shares[0].phases);
  for (std::size_t phase = 0; phase < shares[0].phases.size(); ++phase) {
    Nanoseconds longest = 0;
    for (const Share& share : shares) {
      cost.work += share.phases.at(phase);
      longest = std::max(longest, share.phases[phase]);
    }
    cost.span += longest;
  }
  write_region(cost);
}

void end_step(std::int64_t tokens) {
  static std::ofstream file(std::getenv("WORK_SPAN_TRACE"));
  if (std::exchange(trace, &file) != nullptr) {
    file << "step " << lap() << ' ' << tokens << std::endl;
  }
  lap();
}

void end_rhea_step(std::int64_t tokens) {
  // Never destroyed: taking the destructor's address would bind it when the probe is loaded.
  [[maybe_unused]] static const auto* const runner =
      new rhea::ops::cpu::ScopedTaskRunner([threads = team_size()](auto stages) { time_stages(stages, threads); });
  end_step(tokens);
}

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier)
extern "C" {

int omp_in_parallel() {
  static auto* const in_parallel = from_openmp<int()>(__func__);
  return current_share != nullptr ? 1 : in_parallel();
}

int omp_get_thread_num() {
  return current_share != nullptr ? current_share->thread : real_thread();
}

int omp_get_num_threads() {
  static auto* const threads = from_openmp<int()>(__func__);
  return current_share != nullptr ? current_share->team : threads();
}

void GOMP_barrier() {
  static auto* const barrier = from_openmp<void()>(__func__);
  if (current_share == nullptr || current_share->team == 1) {
    barrier();
    return;
  }
  if (current_share->is_simulated) {
    std::fputs("work_span_probe: found a barrier in a region that had none before\n", stderr);
    std::_Exit(1);
  }
  current_share->phases.push_back(lap());
  barrier();
  lap();
}

void GOMP_parallel(RegionBody body, void* data, unsigned threads, unsigned /*flags*/) {
  if (current_share != nullptr) {
    Share alone;
    Share* outer = std::exchange(current_share, &alone);
    start_team(body, data, 1);
    current_share = outer;
  } else if (trace != nullptr) {
    time_region(body, data, threads);
  } else {
    start_team(body, data, threads);
  }
}

// For Python, through ctypes.
void work_span_end_step() {
  end_step(0);
}

// rhea::begin_step(RunContext&, LrSchedule&), which returns its result through a hidden pointer on x86-64.
void* _ZN4rhea10begin_stepERNS_10RunContextERNS_10LrScheduleE(void* result, void* run, void* schedule) {
  end_rhea_step(0);
  return original<void*(void*, void*, void*)>("librhea.so", __func__)(result, run, schedule);
}

// rhea::end_run(RunContext&, bool)
void _ZN4rhea7end_runERNS_10RunContextEb(void* /*run*/, bool /*saves*/) {
  end_rhea_step(0);
  std::_Exit(0);
}

// rhea::Engine::step()
bool _ZN4rhea6Engine4stepEv(rhea::Engine* engine) {
  static auto* const step = original<bool(rhea::Engine*)>("librhea.so", __func__);
  if (trace == nullptr) {
    end_rhea_step(0);
  }
  const std::int64_t before = engine->stats().computed_tokens;
  const bool has_run = step(engine);
  end_rhea_step(engine->stats().computed_tokens - before);
  return has_run;
}

// The measurements of the peak, for MFU, run by the wall clock and are no part of a step.
double _ZN4rhea3ops25measure_integer_gemm_peakENS0_12MatmulFormatE() {
  return 1e15;
}
double _ZN4rhea3ops17measure_gemm_peakEN3c106DeviceENS1_10ScalarTypeE() {
  return 1e15;
}
}
// NOLINTEND(bugprone-reserved-identifier)
