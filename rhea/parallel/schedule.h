// Pipeline schedules as data: which layers form a stage, what each rank does in which order, and how long that takes.
//
// Stage s runs on rank s % ranks. GPipe: Huang et al. 2019. 1F1B and interleaved 1F1B: Narayanan et al. 2021.
#pragma once

#include "rhea/parallel/layout.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rhea {

// The parts of a model (Model::Body) that a stage runs.
struct PipelineStage {
  std::int64_t first_part = 0, end_part = 0;
  bool has(std::int64_t part) const { return part >= first_part && part < end_part; }
};

// Throws UsageError if the layers cannot be divided so.
std::vector<PipelineStage> split_into_stages(std::int64_t layers, int ranks, const PipelineOptions& options);

struct Action {
  bool is_backward = false;
  int stage = 0, microbatch = 0;
  bool operator==(const Action&) const = default;
};
using Schedule = std::vector<std::vector<Action>>;  // for each rank

Schedule build_schedule(const std::string& name, int ranks, int stages, int microbatches);
Schedule without_backward(Schedule schedule);

struct Timeline {
  int stages = 0;
  std::vector<double> starts = {};  // of each action; see start()
  double bubble = 0;                // the share of the step that the average rank is idle
  double start(const Action& action) const { return starts[index(action)]; }
  std::size_t index(const Action& action) const {
    return 2 * (static_cast<std::size_t>(action.microbatch) * stages + action.stage) + (action.is_backward ? 1 : 0);
  }
};

// Runs a schedule on paper. `costs`: of each stage's forward pass, above 0; backward costs twice that. Throws Error if it would
// deadlock.
Timeline simulate(const Schedule& schedule, std::span<const double> costs);

// Returns the most that a rank holds between forward and backward passes, if a microbatch leaves sizes[s] on stage s.
double peak_in_flight(std::span<const Action> actions, std::span<const double> sizes);

}  // namespace rhea
