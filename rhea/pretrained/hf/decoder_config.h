// What the families of decoders have in common in their config.json.
#pragma once

#include "rhea/models/decoder.h"
#include "rhea/pretrained/hf/config_keys.h"
#include "rhea/pretrained/hf/rope_json.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace rhea {

// Where config.json does not say.
struct DecoderDefaults {
  std::int64_t vocab_size, dim, hidden_dim, layers, heads;
  std::int64_t kv_heads;  // 0: heads
  std::int64_t head_dim;  // 0: dim / heads
  std::int64_t positions;
  double norm_eps = 1e-6;
  double theta = 10000;
  bool tied = false;
  std::int64_t original_positions = 0;  // 0: those of "rope_parameters"
  double rotated_part = 1;
};

// Gives each layer its kind: kind_of(index). Kinds are in the order of the layers, each once.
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

class DecoderConfig {
 public:
  DecoderConfig(const JsonView& config, const DecoderDefaults& defaults);

  ConfigKeys keys;
  DecoderArgs args;                               // with all sizes
  std::vector<std::string_view> other_rope_keys;  // in "rope_parameters", which the family reads itself or does not need

  void read_attention_bias() { args.qkv_bias = args.attention_out_bias = keys.boolean("attention_bias", false); }

  double theta() { return keys.positive("rope_theta", defaults_.theta); }
  // Positions of all layers alike.
  ops::RopeOptions rope();
  // Positions of layers with a window, or of those without one. In transformers 4 scaling is for those without.
  ops::RopeOptions rope(bool has_window, double theta);

  // "sliding_window", where null means none.
  std::int64_t window(std::int64_t otherwise) {
    return keys.is_null("sliding_window") ? 0 : keys.count("sliding_window", otherwise);
  }
  // Which layers have a window: "layer_types" says it, or else the family's rule.
  template <class Rule>
  std::vector<bool> windowed_layers(const Rule& rule) {
    return layers_of_type("sliding_attention", rule);
  }
  // The same for a family whose layers are "full_attention" or of this type.
  template <class Rule>
  std::vector<bool> layers_of_type(std::string_view type, const Rule& rule) {
    std::vector<bool> has_type = layer_types(type);
    for (std::int64_t i = std::ssize(has_type); i < args.layers; ++i) {
      has_type.push_back(rule(i));
    }
    return has_type;
  }

 private:
  std::vector<bool> layer_types(std::string_view other);  // which are of that type; empty: the key is missing
  RopeDefaults rope_defaults(double theta);

  const DecoderDefaults& defaults_;
};

}  // namespace rhea
