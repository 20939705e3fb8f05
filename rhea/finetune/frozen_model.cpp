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
  // A shard is a full matrix only after gather_weights(), which suspends the hooks that would all-gather and free it.
  const bool has_shards = trained.has_outer_hooks() && std::ranges::any_of(trained.parameters(), is_frozen_shard);
  return std::ranges::any_of(trained.linears(), has_adapter) && !has_shards;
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
