// The model that a fine-tune started from, beside the one that it trains: a baseline, or the reference of a loss.
#pragma once

#include <cstdint>
#include <memory>
#include <span>

namespace rhea {

class Model;
struct Pretrained;

// Returns `base` frozen and unsharded, with its adapter, in the precision and context of `trained`. It shares the frozen weights
// of a model with an adapter, as long as that holds them in full. `trained_tokens` get the rows that training started from.
std::unique_ptr<Model> load_frozen_model(const Pretrained& base, const Model& trained,
                                         std::span<const std::int32_t> trained_tokens = {});

// The same, but sharded like `trained` if its run shards frozen models. It then shares the shards under an adapter.
// All ranks run the result together, or in lockstep.
std::unique_ptr<Model> load_sharded_reference(const Pretrained& base, const Model& trained,
                                              std::span<const std::int32_t> trained_tokens = {});

// One of these two, as the memory plan has decided for evaluations. A collective.
std::unique_ptr<Model> load_base_to_evaluate(const Pretrained& base, const Model& trained,
                                             std::span<const std::int32_t> trained_tokens = {});

// Load_frozen_model() for other weights than those under the adapter of `trained`.
std::unique_ptr<Model> load_unshared_model(const Pretrained& source, const Model& trained);

}  // namespace rhea
