// Builds the world, the mesh and the options of parallelize().
#include "rhea/core/error.h"
#include "rhea/train/build.h"

#include <algorithm>

namespace rhea {

WorldOptions world_options(const TrainConfig& config) {
  return {.device = config.job.device,
          .init_timeout = std::chrono::seconds(config.comm.init_timeout_seconds),
          .train_timeout = std::chrono::seconds(config.comm.train_timeout_seconds),
          .collectives = config.comm.collectives};
}

DataParallelDegrees data_parallel_degrees(const ParallelismConfig& config, int all_ranks) {
  if (all_ranks % config.model_parallel_size() != 0) {
    fail_usage(
        "parallelism.tensor_parallel_degree = {}, pipeline_parallel_degree = {} and context_parallel_degree = {} need a multiple "
        "of {} ranks, but there {} {}. Start them with --nproc",
        config.tensor_parallel_degree, config.pipeline_parallel_degree, config.context_parallel_degree,
        config.model_parallel_size(), all_ranks == 1 ? "is" : "are", all_ranks);
  }
  const std::int64_t ranks = all_ranks / config.model_parallel_size();
  std::int64_t replicate = config.data_parallel_replicate_degree, shard = config.data_parallel_shard_degree;
  shard = shard == 1 ? config.expert_parallel_degree : shard;
  if (shard < 0) {
    replicate = std::max<std::int64_t>(replicate, 1);
    shard = ranks / replicate;
  } else if (replicate < 0) {
    replicate = ranks / shard;
  }
  if (config.expert_parallel_degree > 1 && (shard % config.expert_parallel_degree != 0 || ranks < shard)) {
    fail_usage("parallelism.expert_parallel_degree = {} must divide the number of ranks that FSDP shards over, {}",
               config.expert_parallel_degree, std::min(shard, ranks));
  }
  if (replicate * shard != ranks) {
    fail_usage(
        "parallelism.data_parallel_replicate_degree = {} and parallelism.data_parallel_shard_degree = {} do not fit {} {}rank{}: "
        "their product must be that number. Set one of them to -1 to use all ranks",
        config.data_parallel_replicate_degree, config.data_parallel_shard_degree, ranks,
        ranks < all_ranks ? "data-parallel " : "", ranks == 1 ? "" : "s");
  }
  return {.replicate = static_cast<int>(replicate), .shard = static_cast<int>(shard)};
}

Mesh build_mesh(const World& world, const ParallelismConfig& config) {
  const DataParallelDegrees degrees = data_parallel_degrees(config, world.size());
  const ModelParallelDegrees model = model_parallel_degrees(config);
  world.set_starting(true);  // until RunLog counts a step
  // The ranks that exchange the most are neighbors, and so on one machine.
  Mesh mesh(world.ranks(), {{std::string(kDataParallelReplicate), degrees.replicate},
                            {std::string(kPipelineParallel), model.pipeline},
                            {std::string(kDataParallelShard), degrees.shard / model.expert},
                            {std::string(kExpertParallel), model.expert},
                            {std::string(kContextParallel), model.context},
                            {std::string(kTensorParallel), model.tensor}});
  parallel_groups(world.group(), mesh);  // connects the flattened groups before loading data lets the ranks drift apart
  return mesh;
}

ModelParallelDegrees model_parallel_degrees(const ParallelismConfig& config) {
  return {.tensor = static_cast<int>(config.tensor_parallel_degree),
          .pipeline = static_cast<int>(config.pipeline_parallel_degree),
          .context = static_cast<int>(config.context_parallel_degree),
          .expert = static_cast<int>(config.expert_parallel_degree)};
}

bool shards_frozen_weights(const TrainConfig& config, at::Device device) {
  const std::string& mode = config.parallelism.frozen_weights;
  const bool splits_experts = config.parallelism.expert_parallel_degree > 1;
  return mode == "auto" ? !device.is_cpu() || splits_experts : mode == "shard";
}

ParallelOptions parallel_options(const TrainConfig& config) {
  const std::string& reshard = config.parallelism.fsdp_reshard_after_forward;
  return {.reshard_after_forward = reshard == "always"  ? Reshard::kAlways
                                   : reshard == "never" ? Reshard::kNever
                                                        : Reshard::kDefault,
          .accumulate_unsharded = config.training.accumulate_unsharded,
          .pipeline = {.schedule = config.parallelism.pipeline_parallel_schedule,
                       .layers_per_stage = config.parallelism.pipeline_parallel_layers_per_stage,
                       .first_stage_less_layers = config.parallelism.pipeline_parallel_first_stage_less_layers,
                       .last_stage_less_layers = config.parallelism.pipeline_parallel_last_stage_less_layers}};
}

}  // namespace rhea
