#include "rhea/deprecated/build.h"
#include "rhea/core/error.h"

namespace rhea {

TrainingData build_data(const PretrainConfig& config, const BatchDimInfo& batch_dim) {
  PretrainConfig resolved = config;
  resolved.dataset.document_mask = config.dataset.document_mask && config.model.document_mask;
  TrainingData data;
  data.tokenizer = build_tokenizer(resolved);
  data.tokenizer_path = data.tokenizer->file();
  const Dataset dataset = build_dataset(resolved.dataset, *data.tokenizer);
  data.corpora = dataset.corpora;
  data.loader = build_dataloader(resolved, dataset, *data.tokenizer, batch_dim);
  data.validation = build_validation_loader(resolved, dataset, *data.tokenizer, batch_dim);
  return data;
}

std::unique_ptr<Optimizer> build_optimizer(const PretrainConfig& config, const Model& model) {
  return build_optimizer(config.optimizer, trained_parameters(model));
}

LrSchedule build_lr_schedule(const PretrainConfig& config) {
  return build_lr_schedule(config.lr_scheduler, config.training.steps);
}

Mesh compat::build_replicated_mesh(const World& world, const ParallelismConfig& config) {
  if (config.model_parallel_size() > 1) {
    fail_usage(
        "this recipe does not support tensor, pipeline or context parallelism. Use build_mesh(world, config.parallelism) and "
        "parallelize() (docs/upgrading.md)");
  }
  if (data_parallel_degrees(config, world.size()).shard > 1) {
    fail_usage(
        "parallelism.data_parallel_shard_degree = {}: this recipe does not support FSDP. Use build_mesh(world, "
        "config.parallelism) and parallelize() (docs/upgrading.md)",
        config.data_parallel_shard_degree);
  }
  return build_mesh(world, config);
}

}  // namespace rhea
