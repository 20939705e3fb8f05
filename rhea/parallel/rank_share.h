// What one rank has of a model under tensor and pipeline parallelism, from shapes alone: for plans of memory and traffic.
#pragma once

#include "rhea/parallel/schedule.h"

#include <cstdint>
#include <vector>

namespace rhea {

struct RankShare {
  std::vector<PipelineStage> stages = {};  // of all ranks
  int pipeline_rank = 0;
  std::int64_t layers = 0;
  bool has_embedding = false, has_head = false;
  std::int64_t tables = 0;           // embedding and head matrices: one if they are tied
  std::int64_t matrices = 0;         // elements of its slices, before FSDP shards them
  std::int64_t largest_layer = 0;    // elements of the largest layer that it computes with, of all ranks
  std::int64_t foreign_experts = 0;  // of `matrices`: those that expert parallelism leaves with other ranks
  std::int64_t replicated = 0;       // elements that every rank has
};

// Returns the share of each pipeline rank, counting the parameters that `counts` selects.
std::vector<RankShare> rank_shares(const Model& model, const ModelParallelDegrees& degrees, const PipelineOptions& options,
                                   bool (*counts)(const Parameter&) = nullptr);

// Returns the share of a step that the average rank idles, with each stage costing its matmuls' FLOPs.
double pipeline_bubble(const Model& model, int ranks, const PipelineOptions& options, std::int64_t microbatches,
                       std::int64_t seq_len);

}  // namespace rhea
