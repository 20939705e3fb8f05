// Sharding the frozen weights under an adapter. A GPU needs it; on CPUs, the ranks of a machine share one mapped file anyway.
#pragma once

#include <c10/core/Device.h>

namespace rhea {

class Model;
struct Parameter;

// Of a parallelized model that was loaded on the CPU: copies this rank's shard of each matrix to the device, and all other
// parameters in full. Quantized weights stay quantized.
void move_shards(Model& model, at::Device device);

bool is_frozen_shard(const Parameter& parameter);

// Moves the parameters that every rank has in full. Adapters keep referring to them.
void move_replicated(Model& model, at::Device device);

}  // namespace rhea
