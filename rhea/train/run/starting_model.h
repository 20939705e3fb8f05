// The model that a fine-tune started from, beside the one that it trains.
#pragma once

#include "rhea/distributed/world.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/train/answers.h"
#include "rhea/train/run/bookkeeping.h"

namespace rhea {

// Returns it frozen and whole on this rank, with its adapter. It shares the frozen weights of an unsharded LoRA run.
inline std::unique_ptr<Model> load_starting_model(const Pretrained& base, const RunContext& run) {
  const Model& trained = run.state.model;
  return run.layout.is_sharded() ? load_model(base, trained.compute_dtype(), run.world.device(), trained.shape().max_seq_len)
                                 : load_untuned(base, trained);
}

}  // namespace rhea
