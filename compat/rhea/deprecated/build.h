// Deprecated declarations of rhea/train/build.h, which includes this header.
#pragma once

#include "rhea/train/build.h"
#include "rhea/train/gradients.h"

#include <concepts>

namespace rhea {

struct TrainingData {
  std::unique_ptr<Tokenizer> tokenizer;
  std::filesystem::path tokenizer_path;
  Corpora corpora;
  std::unique_ptr<DataLoader> loader;
  std::unique_ptr<DataLoader> validation;  // null unless validation.enable is set
};

[[deprecated("use build_tokenizer(), build_dataset(), build_dataloader() and build_validation_loader()")]]
TrainingData build_data(const PretrainConfig& config, const BatchDimInfo& batch_dim);

[[deprecated("use build_optimizer(config.optimizer, trained_parameters(model))")]]
std::unique_ptr<Optimizer> build_optimizer(const PretrainConfig& config, const Model& model);

[[deprecated("use build_lr_schedule(config.lr_scheduler, config.training.steps)")]]
LrSchedule build_lr_schedule(const PretrainConfig& config);

[[deprecated("use gradient_norm() and clip_gradients(model, max_norm, norm)")]]
at::Tensor clip_gradients(Model& model, double max_norm, NormType norm_type);

namespace compat {
// Throws UsageError if the config asks for FSDP: a recipe that does not call parallelize() would ignore it.
Mesh build_replicated_mesh(const World& world, const ParallelismConfig& config);
}  // namespace compat

// The remaining builders are templates, so that a section in braces selects the current overload.

[[deprecated("use build_mesh(world, config.parallelism)")]]
Mesh build_mesh(const World& world, const std::derived_from<PretrainConfig> auto& config) {
  return compat::build_replicated_mesh(world, config.parallelism);
}

[[deprecated("use build_outlier_guard(config.optimizer)")]]
std::unique_ptr<OutlierGuard> build_outlier_guard(const std::derived_from<PretrainConfig> auto& config) {
  return build_outlier_guard(config.optimizer);
}

[[deprecated("use build_budget(config.training, model, batch_dim.size)")]]
Budget build_budget(const std::derived_from<PretrainConfig> auto& config) {
  return build_budget(config.training);
}

}  // namespace rhea
