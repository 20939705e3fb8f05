// What parallelize() leaves with a model, for code that is given only the model: to run it, or to shard another one like it.
#pragma once

#include "rhea/parallel/layout.h"

#include <c10/core/Device.h>

namespace rhea {

class Lockstep;

struct Sharding {
  Layout layout;
  ParallelGroups groups;
  PipelineOptions pipeline;
  ProcessGroup* peers;  // that run the model in lockstep: all ranks, but none of another replica
  bool shards_frozen_models = false;
  bool gathers_to_sample = true;
  bool gathers_to_evaluate = true;
  Lockstep* lockstep = nullptr;  // within run_in_lockstep()
};

// Shards a model that is loaded on the host, and moves this rank's part to the device. Nothing is communicated. A
// matrix that `owner` has the same shard of takes no memory.
void shard_frozen_model(Model& model, const ParallelGroups& groups, at::Device device, const Model* owner = nullptr);

// Calls gather_weights(), unless the memory plan has no room for that. A collective.
void gather_to_evaluate(const Model& model, const Layout& layout);
bool stays_sharded_to_evaluate(const Model& model);

}  // namespace rhea
