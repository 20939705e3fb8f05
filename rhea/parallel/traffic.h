// What ranks that share the training of a model send each other, from its shape alone.
#pragma once

#include "rhea/parallel/layout.h"

#include <cstdint>

namespace rhea {

struct TrafficOptions {
  int replicas = 1, shards = 1;   // copies of the model x ranks that share each
  std::int64_t microbatches = 1;  // of a step
  ParallelOptions parallel = {};
  ModelParallelDegrees degrees = {};  // context-parallel ranks count among replicas or shards too
  std::int64_t tokens = 0;            // of a microbatch
  std::int64_t recompute_every = 0;
  bool shards_frozen = false;  // the weights under an adapter
};

// Bytes that the busiest rank sends in a step, and receives: weights, gradients and activations. Losses and times are a few bytes
// more.
std::int64_t bytes_sent_in_step(const Model& model, const TrafficOptions& options);

}  // namespace rhea
