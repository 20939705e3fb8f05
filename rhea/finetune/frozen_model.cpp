#include "rhea/finetune/frozen_model.h"

#include "rhea/finetune/chat_tokens.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/quantization/quantize_model.h"
#include "rhea/pretrained/shared_weights.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>

namespace rhea {
namespace {

bool can_share_weights(const Model& trained) {
  const auto has_adapter = [](const Linear& linear) { return linear.addition != nullptr; };
  // gather_weights() makes a shard full until the next step.
  const auto is_partial = [](const Parameter& parameter) {
    return is_frozen_shard(parameter) && parameter.tensor.sizes() != parameter.host.tensor.sizes();
  };
  return std::ranges::any_of(trained.linears(), has_adapter) && std::ranges::none_of(trained.parameters(), is_partial);
}

}  // namespace

std::unique_ptr<Model> load_frozen_model(const Pretrained& base, const Model& trained,
                                         std::span<const std::int32_t> trained_tokens) {
  Pretrained unrounded = base;
  unrounded.qat_type.clear();  // the token rows come first
  // In a 16-bit compute dtype, a GPU would round the weights that QAT has yet to quantize.
  const at::ScalarType load_dtype = base.qat_type.empty() ? trained.compute_dtype() : at::kFloat;
  auto model = can_share_weights(trained) ? load_model_sharing(unrounded, trained)
                                          : load_model(unrounded, load_dtype, trained.device(), trained.shape().max_seq_len);
  model->set_compute_dtype(trained.compute_dtype());
  match_int16_matmuls(*model, trained);
  train_tokens(*model, base, trained_tokens);
  quantize_as_trained(*model, base);
  return model;
}

}  // namespace rhea
