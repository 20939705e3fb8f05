// How much memory a run takes on one rank, by kind, from the shape alone: compared with what is free before anything is
// allocated, and set beside the measured peak afterwards.
#pragma once

#include "rhea/parallel/layout.h"

#include <c10/core/Device.h>
#include <c10/core/ScalarType.h>

#include <cstdint>
#include <string>

namespace rhea {

class Model;
struct TrainConfig;

struct MemoryPlan {
  std::int64_t weights = 0;  // bytes each
  std::int64_t gradients = 0;
  std::int64_t optimizer = 0;
  std::int64_t activations = 0;  // kept for backward at its start, of one microbatch
  std::int64_t buffers = 0;      // what the forward and backward passes need for a moment, at their largest
  std::int64_t checkpoint = 0;   // the copy that is written while training goes on
  std::int64_t program = 0;      // libtorch and the rest
  std::int64_t peak = 0;         // less than the sum where not all of it is needed at once
};

struct MemoryPlanOptions {
  std::int64_t frozen_parameters = 0;  // of the model's
  std::int64_t frozen_bytes = 0;       // that those take
  std::int64_t local_batch_size = 8;
  std::int64_t seq_len = 2048;
  bool accumulates = false;  // gradients over several microbatches
  int replicas = 1;          // copies of the weights, each on `shards` ranks
  int shards = 1;
  bool keeps_whole_weights = false,
       keeps_whole_gradients = false;  // all of them on each rank for a while, though they are shared
  bool ends_whole = false;             // every rank has all weights at the end, to write them
  at::ScalarType compute_dtype = at::kFloat;
  std::int64_t recompute_every = 0;  // as Model::set_recompute_every
  std::int64_t optimizer_slots = 2;  // fp32 values an optimizer keeps for each weight: AdamW 2, SGD with momentum 1
  std::int64_t validation_rows = 0;  // of a batch; 0: no validation
  bool saves = false;                // checkpoints, which are also resumed from
  bool saves_copies = false;         // in the same memory, so that training goes on meanwhile
  bool uses_muon = false;            // which keeps one slot less for its matrices, and needs buffers for the largest
  ModelParallelDegrees degrees = {};
  PipelineOptions pipeline = {};
  std::int64_t microbatches = 1;  // of a step; matters with a pipeline
  int frozen_shards = 0;          // FSDP ranks that share the frozen weights of a slice; 0: every rank has all frozen weights
  bool is_on_gpu = false;
  bool has_teacher = false;                  // whose logits the loss holds too
  at::ScalarType weight_dtype = at::kFloat;  // of trained weights and their gradients
  bool has_8bit_moments = false;             // in two of the slots
};

// With a pipeline, of the rank that needs the most.
MemoryPlan plan_memory(const Model& model, const MemoryPlanOptions& options);

// What the configuration means for it on one of so many ranks.
MemoryPlanOptions memory_plan_options(const TrainConfig& config, const Model& model, int ranks, at::Device device = at::kCPU);

// "weights 0.02, gradients 0.02, optimizer 0.05, activations 0.70, buffers 0.10, program 0.16; 1.03 GiB at most"
std::string to_line(const MemoryPlan& plan);

}  // namespace rhea
