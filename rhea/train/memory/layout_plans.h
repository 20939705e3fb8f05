// The layouts that a number of ranks allows, with their memory, traffic and pipeline bubble: for rhea validate.
#pragma once

#include "rhea/config/train_config.h"

#include <c10/core/Device.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace rhea {

class Model;

struct LayoutPlan {
  ParallelismConfig parallelism;  // without any -1
  std::int64_t memory = 0;        // bytes of the rank that needs the most
  std::int64_t traffic = 0;       // bytes that the busiest rank sends in a step
  double bubble = 0;              // the share of a step that pipeline stages idle
  double slowdown = 1;            // a rough estimate of what traffic and bubble make of a step's time
};

// Returns a rank's peak bytes under the config as it is now.
using PlannedMemory = std::function<std::int64_t()>;

// `model` knows which of its parameters are trained. Throws UsageError if the config's layout does not suit it.
LayoutPlan plan_layout(const TrainConfig& config, const Model& model, int ranks, at::Device device, const PlannedMemory& memory);

// Returns, for each possible split of the model, its best data-parallel layout at the config's global batch size. Those that fit
// into `free_bytes` come first, fastest first; then the others, smallest first. Changes the config meanwhile.
std::vector<LayoutPlan> rank_layouts(TrainConfig& config, const Model& model, int ranks, at::Device device, double free_bytes,
                                     const PlannedMemory& memory);

// A table of the first few.
std::string layouts_table(const std::vector<LayoutPlan>& plans, double free_bytes);

}  // namespace rhea
