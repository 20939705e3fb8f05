#include "rhea/finetune/comparison/sharded_models.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/hosted/hosted_candidate.h"
#include "rhea/parallel/sharding.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/train/memory/memory_check.h"

#include <algorithm>
#include <filesystem>

namespace rhea {
namespace {

// Without loading them. Unquantized weights have 16 bits on a GPU.
double estimate_weight_bytes(const Pretrained& source) {
  if (std::filesystem::is_regular_file(source.name)) {
    return static_cast<double>(std::filesystem::file_size(source.name));
  }
  return static_cast<double>(build_model(source)->num_parameters()) * (source.quantization.empty() ? 2 : 1);
}

// CPU ranks share one mapped file.
bool evaluation_needs_shards(const EvalConfig& config, std::span<const Candidate> candidates, const World& world) {
  constexpr double kShareOfWeights = 0.85;  // the rest is for the KV cache and the passes
  if (world.size() == 1) {
    if (config.eval.weights == "shard") {
      fail_usage("eval.weights=shard needs several ranks. Start them with --nproc");
    }
    return false;
  }
  if (config.eval.weights != "auto" || world.device().is_cpu()) {
    return config.eval.weights == "shard";
  }
  double largest = 0;
  for (const Candidate& candidate : candidates) {
    largest = std::max(largest, is_hosted(candidate) ? 0 : estimate_weight_bytes(candidate.source));
  }
  const double teacher = config.eval.teacher.empty() ? 0 : estimate_weight_bytes(open_pretrained(config.eval.teacher));
  return largest + teacher > kShareOfWeights * free_bytes_per_rank(world);
}

}  // namespace

ShardedModels::ShardedModels(const EvalConfig& config, std::span<const Candidate> candidates, const World& world,
                             std::string_view dtype)
    : world_(&world) {
  if (!evaluation_needs_shards(config, candidates, world)) {
    return;
  }
  log_info("the models are sharded over {} ranks, which gather one layer at a time (eval.weights)", world.size());
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const Pretrained& source = candidates[i].source;
    if (!is_hosted(candidates[i])) {
      models_[i] = load_model(source, inference_dtype(dtype, source, world.device()), at::kCPU, config.eval.context);
      shard(*models_[i]);
      freeze_adapter(*models_[i]);
    }
  }
}

Model* ShardedModels::of_candidate(std::size_t index) const {
  return models_.contains(index) ? models_.at(index).get() : nullptr;
}

std::vector<Model*> ShardedModels::all() const {
  std::vector<Model*> all;
  all.reserve(models_.size());
  for (const auto& [index, model] : models_) {
    all.push_back(model.get());
  }
  return all;
}

void ShardedModels::shard(Model& model) const {
  shard_frozen_model(model, {world_->group(), world_->group(), *this_rank_}, world_->device());
}

}  // namespace rhea
