// What a rank that computes on a GPU takes of the host's memory. Mapped files, the data and the driver do not count.
#pragma once

#include "rhea/metrics/memory.h"

#include <cstdint>
#include <optional>
#include <string>

namespace rhea {

class Model;
struct MemoryPlan;
struct TrainConfig;

struct HostPlan {
  std::int64_t checkpoint = 0;  // bytes of the copy that is written while training goes on
  std::int64_t buffers = 0;     // for one weight, while it is initialized or loaded; malloc may keep them
  std::int64_t program = 0;
};

// `on_cpu` is the plan of the same run on a CPU, whose checkpoint is as large.
HostPlan plan_host_memory(const TrainConfig& config, const MemoryPlan& on_cpu, const Model& model);

// Returns what a user must know if the checkpoint's copy does not fit into `free`, and else "".
std::string host_memory_warning(const HostPlan& plan, const FreeMemory& free);

// "checkpoint copy 1.50, buffers 0.16, program 0.27; 1.93 GiB in all", without the copy if it does not fit into `free`.
std::string describe_host_plan(const HostPlan& plan, const std::optional<FreeMemory>& free);

}  // namespace rhea
