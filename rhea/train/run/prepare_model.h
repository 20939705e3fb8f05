// Takes a model from shapes on the meta device to trainable weights, in the one order that works: compute dtype, DDP or FSDP,
// initialization or loading, activation checkpointing.
#pragma once

#include "rhea/parallel/layout.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {

struct FinetuneConfig;
struct Pretrained;
struct Provenance;
struct TrainConfig;

struct PreparedModel {
  MixedPrecision precision;
  Layout layout;
};

// Initializes the weights from debug.seed, identically on any number of ranks.
PreparedModel prepare_model(Model& model, const TrainConfig& config, const World& world, const Mesh& mesh);
// Does the same over process groups that the caller owns.
PreparedModel prepare_model(Model& model, const TrainConfig& config, const World& world, const ParallelGroups& groups);

// Throws UsageError if the model's adapter cannot be trained under the config's parallelism.
void check_adapter_layout(const Model& model, const FinetuneConfig& config);

// Loads `base`, checks that training fits into memory, and adds LoRA or unfreezes all weights. `plan` is from plan_finetune().
PreparedModel prepare_model(Model& model, const FinetuneConfig& config, const World& world, const Mesh& mesh,
                            const Pretrained& base, const Provenance& plan);

}  // namespace rhea
