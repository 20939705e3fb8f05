// Takes a model from shapes on the meta device to trainable weights, in the one order that works: compute dtype, DDP or FSDP,
// initialization or loading, activation checkpointing.
#pragma once

#include "rhea/parallel/layout.h"
#include "rhea/train/mixed_precision.h"

namespace rhea {

struct TrainConfig;

struct PreparedModel {
  MixedPrecision precision;
  Layout layout;
};

// Initializes the weights from debug.seed, identically on any number of ranks.
PreparedModel prepare_model(Model& model, const TrainConfig& config, const World& world, const Mesh& mesh);
// Does the same over process groups that the caller owns.
PreparedModel prepare_model(Model& model, const TrainConfig& config, at::Device device, const ParallelGroups& groups);

// Applies all that precedes the weights, for a caller that loads them itself.
PreparedModel configure_model(Model& model, const TrainConfig& config, const World& world, const Mesh& mesh,
                              BackwardPrecision backward = BackwardPrecision::kFastest);
PreparedModel configure_model(Model& model, const TrainConfig& config, const World& world, const ParallelGroups& groups,
                              BackwardPrecision backward = BackwardPrecision::kFastest);

}  // namespace rhea
