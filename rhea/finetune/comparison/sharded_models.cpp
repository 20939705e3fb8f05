#include "rhea/finetune/comparison/sharded_models.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/distributed/world.h"
#include "rhea/eval/candidates.h"
#include "rhea/eval/hosted/hosted_candidate.h"
#include "rhea/parallel/sharding.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/inference_defaults.h"
#include "rhea/pretrained/shared_weights.h"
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

// QAT merges its adapter into the weights.
bool can_share_base(const Pretrained& a, const Pretrained& b) {
  return a.qat_type.empty() && b.qat_type.empty() && has_same_base_weights(a, b);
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
    : world_(&world), candidates_(candidates) {
  if (!evaluation_needs_shards(config, candidates, world)) {
    return;
  }
  log_info("the models are sharded over {} ranks, which gather one layer at a time (eval.weights)", world.size());
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    if (is_hosted(candidates[i])) {
      continue;
    }
    const Pretrained& source = candidates[i].source;
    const at::ScalarType compute_dtype = inference_dtype(dtype, source, world.device());
    const auto same = std::ranges::find_if(models_, [&](const auto& loaded) {
      return can_share_base(candidates[loaded.first].source, source) && loaded.second->compute_dtype() == compute_dtype;
    });
    const Model* owner = same == models_.end() ? nullptr : same->second.get();
    models_[i] =
        owner != nullptr ? load_model_sharing(source, *owner) : load_model(source, compute_dtype, at::kCPU, config.eval.context);
    shard(*models_[i], owner);
    freeze_adapter(*models_[i]);
  }
}

Model* ShardedModels::find(const Pretrained& source) const {
  const auto found = std::ranges::find_if(models_, [&](const auto& loaded) {
    const Pretrained& other = candidates_[loaded.first].source;
    return has_same_base_weights(other, source) && other.adapter == source.adapter && other.qat_type == source.qat_type;
  });
  return found == models_.end() ? nullptr : found->second.get();
}

std::vector<Model*> ShardedModels::all() const {
  std::vector<Model*> all;
  all.reserve(models_.size());
  for (const auto& [index, model] : models_) {
    all.push_back(model.get());
  }
  return all;
}

void ShardedModels::shard(Model& model, const Model* owner) const {
  shard_frozen_model(model, {world_->group(), world_->group(), *this_rank_}, world_->device(), owner);
}

}  // namespace rhea
