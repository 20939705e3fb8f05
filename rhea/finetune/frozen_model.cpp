#include "rhea/finetune/frozen_model.h"

#include "rhea/finetune/chat_tokens.h"
#include "rhea/models/moe_linear.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/full_weights.h"
#include "rhea/parallel/sharding.h"
#include "rhea/peft/merged_weights.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/quantization/quantize_model.h"
#include "rhea/pretrained/shared_weights.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>

namespace rhea {
namespace {

// A shard is a full matrix only after gather_weights(), which suspends the hooks that would all-gather and free it.
bool has_whole_frozen_weights(const Model& model) {
  return !model.has_hooks() || std::ranges::none_of(model.parameters(), is_frozen_shard);
}

// A pass rounds trained matrices to nearest. Their frozen copy must compute the same, or DPO would begin with a margin.
void round_as_in_a_pass(Model& model) {
  for (Parameter& parameter : model.parameters()) {
    if (!parameter.blocks && parameter.shape.size() > 1 && !is_adapter_parameter(parameter)) {
      parameter.tensor = parameter.tensor.to(model.compute_dtype());
    }
  }
}

std::unique_ptr<Model> load_beside(const Pretrained& base, const Model& trained, std::span<const std::int32_t> trained_tokens,
                                   bool shares_weights, at::Device device) {
  Pretrained unrounded = base;
  unrounded.qat_type.clear();  // the token rows come first
  // In a 16-bit compute dtype, a GPU would round the weights that QAT has yet to quantize.
  const bool mirrors_a_pass = device.is_cuda() && !has_adapted_layers(trained) && base.qat_type.empty();
  const at::ScalarType load_dtype = base.qat_type.empty() && !mirrors_a_pass ? trained.compute_dtype() : at::kFloat;
  auto model = shares_weights ? load_model_sharing(unrounded, trained)
                              : load_model(unrounded, load_dtype, device, trained.shape().max_seq_len);
  model->set_compute_dtype(trained.compute_dtype());
  if (mirrors_a_pass && at::isReducedFloatingType(trained.compute_dtype())) {
    round_as_in_a_pass(*model);
  }
  match_integer_formats(*model, trained);
  train_tokens(*model, base, trained_tokens);
  quantize_as_trained(*model, base);
  return model;
}

}  // namespace

std::unique_ptr<Model> load_frozen_model(const Pretrained& base, const Model& trained,
                                         std::span<const std::int32_t> trained_tokens) {
  const bool shares_weights = has_adapted_layers(trained) && has_whole_frozen_weights(trained);
  return load_beside(base, trained, trained_tokens, shares_weights, trained.device());
}

std::unique_ptr<Model> load_sharded_reference(const Pretrained& base, const Model& trained,
                                              std::span<const std::int32_t> trained_tokens) {
  const Sharding* sharding = trained.sharding();
  if (sharding == nullptr || !sharding->shards_frozen_models) {
    return load_frozen_model(base, trained, trained_tokens);
  }
  sharding->layout.full_weights->release();  // a gathered copy must not be shared
  auto model = load_beside(base, trained, trained_tokens, /*shares_weights=*/has_adapted_layers(trained), at::kCPU);
  shard_frozen_model(*model, sharding->groups, trained.device(), &trained);
  return model;
}

std::unique_ptr<Model> load_base_to_evaluate(const Pretrained& base, const Model& trained,
                                             std::span<const std::int32_t> trained_tokens) {
  if (stays_sharded_to_evaluate(trained)) {
    return load_sharded_reference(base, trained, trained_tokens);
  }
  if (std::ranges::any_of(trained.parameters(), is_frozen_shard)) {
    gather_weights(trained.sharding()->layout);  // so that both have one copy
  }
  return load_frozen_model(base, trained, trained_tokens);
}

std::unique_ptr<Model> load_unshared_model(const Pretrained& source, const Model& trained) {
  return load_beside(source, trained, {}, /*shares_weights=*/false, trained.device());
}

}  // namespace rhea
