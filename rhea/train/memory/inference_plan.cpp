#include "rhea/train/memory/inference_plan.h"

#include "rhea/config/finetune_config.h"
#include "rhea/train/memory/finetune_plan.h"

#include <fmt/format.h>

namespace rhea {

InferencePlan plan_inference(const FinetuneConfig& config, const Model& base, const RunPlace& place) {
  const std::int64_t gathered = bytes_to_gather(config, base, place.ranks, place.device);
  const std::string& mode = config.parallelism.inference_weights;
  if (gathered == 0 || mode == "replicate" || (mode == "auto" && !config.training.check_memory)) {
    return {.has_shards = gathered > 0};
  }
  if (mode == "shard") {
    return {.has_shards = true, .gathers_to_sample = false, .gathers_to_evaluate = false};
  }
  const UnshardedModels others = config.unsharded_models();
  const MemoryPlan sampling = plan_from_base(config, others, base, place.ranks, place.device);
  const MemoryPlan training = plan_from_base(config, {.reference = others.reference}, base, place.ranks, place.device);
  return {.has_shards = true,
          .gathers_to_sample = static_cast<double>(sampling.peak) <= place.free.bytes,
          .gathers_to_evaluate = static_cast<double>(training.peak - training.activations + gathered) <= place.free.bytes};
}

std::string describe_inference(const InferencePlan& plan, const FinetuneConfig& config) {
  const auto gathers = [](bool is_whole) { return is_whole ? "gathers the whole model" : "gathers one layer at a time"; };
  std::string text = fmt::format("an evaluation {}", gathers(plan.gathers_to_evaluate));
  if (config.unsharded_models().generates) {
    text += "; sampling ";
    text += config.parallelism.tensor_parallel_degree > 1 ? "is tensor-parallel" : gathers(plan.gathers_to_sample);
  }
  return text;
}

}  // namespace rhea
