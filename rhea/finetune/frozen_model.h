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

}  // namespace rhea
