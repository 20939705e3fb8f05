#include "rhea/train/memory/host_plan.h"

#include "rhea/checkpoint/host_memory.h"
#include "rhea/config/finetune_config.h"
#include "rhea/models/model.h"
#include "rhea/train/memory/memory_plan.h"

#include <fmt/format.h>

#include <algorithm>

namespace rhea {

HostPlan plan_host_memory(const TrainConfig& config, const MemoryPlan& on_cpu, const Model& model) {
  constexpr std::int64_t kCudaProgram = std::int64_t{224} << 20;  // measured with torch's CUDA build, on the null runtime
  const bool is_pretrained = dynamic_cast<const FinetuneConfig*>(&config) != nullptr;
  const std::int64_t value_bytes = is_pretrained ? 2 : 4;  // most models are published in 16 bits, and new weights are fp32
  std::int64_t largest = 0;
  for (const Parameter& parameter : model.parameters()) {
    largest = std::max(largest, parameter.numel());
  }
  return {.checkpoint = on_cpu.checkpoint, .buffers = largest * value_bytes, .program = kCudaProgram};
}

std::string describe_host_plan(const HostPlan& plan, const std::optional<FreeMemory>& free) {
  const auto gib = [](auto bytes) { return static_cast<double>(bytes) / (1 << 30); };
  const std::string others = fmt::format("buffers {:.2f}, program {:.2f}", gib(plan.buffers), gib(plan.program));
  std::string without_copy = fmt::format("{}; {:.2f} GiB in all", others, gib(plan.program + plan.buffers));
  if (plan.checkpoint == 0) {
    return without_copy;
  }
  if (free && !host_has_room_for(static_cast<double>(plan.checkpoint), *free)) {
    return fmt::format(
        "{}. Checkpoints are written piece by piece, because {:.2f} GiB of free memory are too few for a copy of {:.2f}",
        without_copy, gib(free->bytes), gib(plan.checkpoint));
  }
  return fmt::format("checkpoint copy {:.2f}, {}; {:.2f} GiB in all", gib(plan.checkpoint), others,
                     gib(plan.program + std::max(plan.checkpoint, plan.buffers)));
}

}  // namespace rhea
