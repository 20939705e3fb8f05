// The memory plan of the fine-tuning recipes: that of training, plus adapters, teachers and reference models.
#pragma once

#include "rhea/config/finetune_config.h"
#include "rhea/train/memory/memory_plan.h"

namespace rhea {

// For the base model before it is made trainable, with weights or only shapes.
MemoryPlan plan_from_base(const FinetuneConfig& config, const UnshardedModels& unsharded, const Model& base, int ranks,
                          at::Device device);

// Returns how many of a sharded model's bytes are gathered at a time: the head, and the embedding or two layers.
std::int64_t gathered_at_once(const Model& model, std::int64_t bytes);

// Returns what a rank needs beside its shards to have the whole model and its base. `base` is as for plan_from_base().
std::int64_t bytes_to_gather(const FinetuneConfig& config, const Model& base, int ranks, at::Device device);

// For a model that is ready to train in any recipe, with `merged_batches` of the configured microbatches at once.
MemoryPlan plan_run_memory(const TrainConfig& config, const Model& model, int ranks, at::Device device,
                           std::int64_t merged_batches = 1);

}  // namespace rhea
