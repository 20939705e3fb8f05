#include "rhea/train/memory/host_plan.h"

#include "rhea/checkpoint/host_memory.h"
#include "rhea/config/train_config.h"
#include "rhea/models/model.h"
#include "rhea/train/memory/memory_plan.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {
namespace {

constexpr double kHostGib = 1 << 30;

}  // namespace

HostPlan plan_host_memory(const TrainConfig& config, const MemoryPlan& on_cpu, const Model& model) {
  constexpr std::int64_t kCudaProgram = std::int64_t{224} << 20;         // measured with torch's CUDA build, on the null runtime
  const std::int64_t value_bytes = config.base_model().empty() ? 4 : 2;  // most models are published in 16 bits
  std::int64_t largest = 0;
  for (const Parameter& parameter : model.parameters()) {
    largest = std::max(largest, parameter.numel());
  }
  return {.checkpoint = on_cpu.checkpoint, .buffers = largest * value_bytes, .program = kCudaProgram};
}

std::string host_memory_warning(const HostPlan& plan, const FreeMemory& free) {
  if (plan.checkpoint == 0 || host_has_room_for(static_cast<double>(plan.checkpoint), free)) {
    return "";
  }
  return fmt::format(
      "checkpoints are written piece by piece while training waits, because a copy of {:.2f} GiB would leave too little of the "
      "host's free {:.2f} GiB. On replicas, comm.train_timeout_seconds must be longer than that wait",
      static_cast<double>(plan.checkpoint) / kHostGib, free.bytes / kHostGib);
}

std::string describe_host_plan(const HostPlan& plan, const std::optional<FreeMemory>& free) {
  const auto gib = [](std::int64_t bytes) { return static_cast<double>(bytes) / kHostGib; };
  const std::int64_t copy = free && !host_memory_warning(plan, *free).empty() ? 0 : plan.checkpoint;
  return fmt::format("{}buffers {:.2f}, program {:.2f}; {:.2f} GiB in all",
                     copy > 0 ? fmt::format("checkpoint copy {:.2f}, ", gib(copy)) : "", gib(plan.buffers), gib(plan.program),
                     gib(plan.program + copy + plan.buffers));
}

}  // namespace rhea
