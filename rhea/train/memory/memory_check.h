// Whether a run fits into memory, decided from shapes before anything large is allocated, and which settings do fit.
#pragma once

#include "rhea/metrics/memory.h"

#include <c10/core/Device.h>

#include <string>

namespace rhea {

class Model;
class World;
struct FinetuneConfig;
struct MemoryPlan;
struct PretrainConfig;

// Where a run is to be.
struct RunPlace {
  int ranks = 1;
  at::Device device = at::kCPU;
  FreeMemory free = {};  // for each rank
};

// On this machine as it is now, with `ranks_here` of the ranks on it.
RunPlace run_place_here(int ranks, int ranks_here, at::Device device);

// Returns the least free memory that any rank has. A collective.
double free_bytes_per_rank(const World& world);

// The overrides nearest to `config` with which it fits, as they are typed: "training.local_batch_size=400". Tried in this order:
// the model shared by more ranks, smaller batches, all layers recomputed, checkpoints saved without a copy, shorter rows, a
// smaller size of the model, the largest that fits. Empty: not even the smallest does.
std::string overrides_that_fit(const PretrainConfig& config, const RunPlace& place);

// Throws UsageError for a run that is planned to need more memory than is free, with both numbers and what fits instead. With
// training.check_memory=false it does nothing.
void check_memory(const PretrainConfig& config, const RunPlace& place);

// The same for the run that this process is a rank of: called by all ranks, which decide alike.
void check_memory(const PretrainConfig& config, const World& world);

// For a model whose weights are loaded and frozen, before an adapter is added or they are made trainable.
MemoryPlan plan_finetuning(const FinetuneConfig& config, Model& model, int ranks, at::Device device);
void check_memory(const FinetuneConfig& config, Model& model, const RunPlace& place);

// Returns the least memory that a rank has for the model, which may be loaded already. A collective.
RunPlace place_of_model(const World& world, const Model& model);

}  // namespace rhea
