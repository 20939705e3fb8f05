// Larger microbatches on a GPU. The loader is not involved, so the data order and checkpoints do not depend on free memory.
#include "rhea/config/train_config.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/ops/device/capabilities.h"
#include "rhea/train/memory/device_memory.h"
#include "rhea/train/memory/finetune_plan.h"
#include "rhea/train/run/bookkeeping.h"

#include <algorithm>
#include <iterator>

namespace rhea {
namespace {

// The rest is for what CUDA allocates itself later, and for other programs.
double usable_gpu_bytes(const World& world) {
  constexpr double kUsable = 0.9;
  const std::int64_t own = ops::available_gpu_bytes(world.device()) + allocated_device_memory(world.device());
  return kUsable * static_cast<double>(all_reduce(world.group(), own, ReduceOp::kMin));
}

std::int64_t choose_merged_batches(RunContext& run, std::int64_t batches) {
  if (!run.config.training.merge_microbatches || !run.world.device().is_cuda() || run.layout.pipeline || batches < 2) {
    return 1;
  }
  const double usable = usable_gpu_bytes(run.world);
  for (std::int64_t microbatches = 1; microbatches < batches; ++microbatches) {
    const std::int64_t merged = (batches + microbatches - 1) / microbatches;
    const MemoryPlan plan = plan_run_memory(run.config, run.state.model, run.world.size(), run.world.device(), merged);
    if (static_cast<double>(plan.peak) <= usable) {
      log_info("microbatches of {} sequences fit on the GPU (training.merge_microbatches)",
               merged * run.config.training.local_batch_size);
      run.log.replace_plan(plan);
      return merged;
    }
  }
  return 1;
}

Batch concatenated(std::span<const Batch> batches) {
  Batch all = batches.front();
  for (const Batch& batch : batches.subspan(1)) {
    all.rows += batch.rows;
    all.valid_labels += batch.valid_labels;
    all.tokens.insert(all.tokens.end(), batch.tokens.begin(), batch.tokens.end());
    all.labels.insert(all.labels.end(), batch.labels.begin(), batch.labels.end());
    all.document_starts.insert(all.document_starts.end(), batch.document_starts.begin(), batch.document_starts.end());
    const auto earlier = static_cast<std::int32_t>(all.examples.size());
    std::ranges::transform(batch.example_of, std::back_inserter(all.example_of),
                           [earlier](std::int32_t index) { return index < 0 ? index : index + earlier; });
    all.examples.insert(all.examples.end(), batch.examples.begin(), batch.examples.end());
  }
  return all;
}

}  // namespace

std::vector<Microbatch> to_microbatches(std::span<const Batch> batches, RunContext& run) {
  if (!run.merged_batches) {
    run.merged_batches = choose_merged_batches(run, std::ssize(batches));
  }
  if (*run.merged_batches == 1) {
    return to_microbatches(batches, run.world.device());
  }
  std::vector<Microbatch> microbatches;
  while (!batches.empty()) {
    const std::int64_t count = std::min(*run.merged_batches, std::ssize(batches));
    microbatches.push_back(to_microbatch(concatenated(batches.first(count)), run.world.device()));
    batches = batches.subspan(count);
  }
  return microbatches;
}

}  // namespace rhea
