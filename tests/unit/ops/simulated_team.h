#pragma once

#include "rhea/ops/cpu/task_queue.h"

#include <ATen/Parallel.h>

#include <memory>

namespace rhea::ops::cpu {

// While it exists, work is split for `threads`, and this thread runs the tasks of each phase backwards, which exposes a missing
// dependency.
class SimulatedTeam {
 public:
  explicit SimulatedTeam(int threads) : threads_(threads) { at::set_num_threads(threads); }
  SimulatedTeam(const SimulatedTeam&) = delete;
  SimulatedTeam& operator=(const SimulatedTeam&) = delete;
  ~SimulatedTeam() { at::set_num_threads(before_); }

  [[nodiscard]] int regions() const { return counts_->regions; }
  [[nodiscard]] std::int64_t tasks_in_last_phase() const { return counts_->tasks; }

 private:
  struct Counts {
    int regions = 0;
    std::int64_t tasks = 0;
  };

  void run_phase(std::span<const Stage> stages) const {
    counts_->tasks = 0;
    for (auto stage = stages.rbegin(); stage != stages.rend(); ++stage) {
      for (std::int64_t task = stage->tasks; task-- > 0; ++counts_->tasks) {
        stage->run(task, static_cast<int>(task % threads_));
      }
    }
  }

  void run(std::span<const Stage> stages) const {
    ++counts_->regions;
    std::size_t first = 0;
    for (std::size_t end = 1; end <= stages.size(); ++end) {
      if (end == stages.size() || stages[end].waits) {
        run_phase(stages.subspan(first, end - first));
        first = end;
      }
    }
  }

  int before_ = at::get_num_threads();
  int threads_;
  std::unique_ptr<Counts> counts_ = std::make_unique<Counts>();
  ScopedTaskRunner runner_{[this](std::span<const Stage> stages) { run(stages); }};
};

}  // namespace rhea::ops::cpu
