// The model that a fine-tune started from, beside the one that it trains.
#pragma once

#include "rhea/finetune/answers.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/train/mixed_precision.h"

#include <algorithm>

namespace rhea {

// Returns it frozen and unsharded, with its adapter. It shares the frozen weights of a LoRA model that has them in full.
inline std::unique_ptr<Model> load_starting_model(const Pretrained& base, const Model& trained) {
  if (std::ranges::none_of(trained.parameters(), is_frozen_shard)) {
    return load_untuned(base, trained);
  }
  auto model = load_model(base, trained.compute_dtype(), trained.device(), trained.shape().max_seq_len);
  match_int16_matmuls(*model, trained);
  return model;
}

}  // namespace rhea
