// Sets and summarizes the kinds of a decoder's layers, for config.json and GGUF alike.
#pragma once

#include "rhea/models/decoder_args.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace rhea {

// Gives each layer its kind: kind_of(index). Kinds are in the order of the layers, each once.
// kind_of still sees the old kinds.
template <class KindOf>
void set_layer_kinds(DecoderArgs& args, const KindOf& kind_of) {
  std::vector<LayerKind> kinds;
  std::vector<std::size_t> kind_of_layer;
  for (std::int64_t i = 0; i < args.layers; ++i) {
    const LayerKind kind = kind_of(static_cast<std::size_t>(i));
    const auto found = std::find(kinds.begin(), kinds.end(), kind);
    kind_of_layer.push_back(static_cast<std::size_t>(found - kinds.begin()));
    if (found == kinds.end()) {
      kinds.push_back(kind);
    }
  }
  args.kind_of_layer = kinds.size() > 1 ? std::move(kind_of_layer) : std::vector<std::size_t>();
  args.kinds = std::move(kinds);
}

// Resets what no file says: how weights began and were trained, and the orders that an export changes.
inline void reset_unstored_args(DecoderArgs& args) {
  set_layer_kinds(args, [&args](std::size_t i) { return args.kind(static_cast<std::int64_t>(i)); });
  args.rope_layout = ops::RopeLayout::kHalves;
  args.depth_init = true;
  args.delta_net.tiled = false;
  args.moe.balance_coefficient = 0;
  args.moe.balances_by_bias = false;
}

// In a mixture of experts, the first layers may have an MLP.
inline void set_dense_layers(DecoderArgs& args, std::int64_t count) {
  set_layer_kinds(args, [&](std::size_t i) {
    LayerKind kind = args.kind(static_cast<std::int64_t>(i));
    kind.is_dense = static_cast<std::int64_t>(i) < count;
    return kind;
  });
}

inline std::int64_t count_dense_layers(const DecoderArgs& args) {
  std::int64_t count = 0;
  while (count < args.layers && args.kind(count).is_dense) {
    ++count;
  }
  return count;
}

// Returns the RoPE of the first layer that has one.
inline ops::RopeOptions first_rope(const DecoderArgs& args) {
  for (const LayerKind& kind : args.kinds) {
    if (kind.rope) {
      return *kind.rope;
    }
  }
  return {};
}

// Returns 0 if no layer has a window.
inline std::int64_t largest_window(const DecoderArgs& args) {
  return std::ranges::max(args.kinds, {}, &LayerKind::window).window;
}

}  // namespace rhea
