// What the families of decoders have in common in their config.json.
#pragma once

#include "rhea/pretrained/family.h"
#include "rhea/pretrained/hf/config_keys.h"
#include "rhea/pretrained/hf/rope_json.h"
#include "rhea/pretrained/layer_kinds.h"

#include <cstdint>
#include <string_view>
#include <vector>

namespace rhea {

// Where config.json does not say: the defaults of the family's configuration class in transformers.
struct DecoderDefaults {
  std::int64_t vocab_size, dim, hidden_dim, layers, heads;
  std::int64_t kv_heads = 0;  // 0: heads
  std::int64_t head_dim = 0;  // 0: dim / heads
  std::int64_t positions;
  double norm_eps = 1e-6;
  double theta = 10000;
  bool tied = false;
  std::int64_t original_positions = 0;  // 0: those of "rope_parameters"
  double rotated_part = 1;
};

class DecoderConfig {
 public:
  DecoderConfig(const JsonView& config, const DecoderDefaults& defaults);

  ConfigKeys keys;
  DecoderArgs args;                  // with all sizes
  bool allows_partial_rope = false;  // whether transformers applies partial_rotary_factor to this family

  void read_attention_bias() { args.qkv_bias = args.attention_out_bias = keys.boolean("attention_bias", false); }
  void expect_no_bias();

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

// Returns a reader of the sizes that all decoders have. `read` then completes DecoderConfig::args, and keys that neither has
// asked for are rejected.
ConfigReader decoder_from_config(void (*read)(DecoderConfig&), const DecoderDefaults& defaults);

// Returns a writer of those sizes, to which `write` adds the family's keys.
ConfigWriter decoder_to_config(void (*write)(const DecoderArgs&, nlohmann::ordered_json&));

// Returns the value of "hidden_act".
const char* activation_name(const DecoderArgs& args);

// Sets "sliding_window"; null if no layer has one.
void write_window(const DecoderArgs& args, nlohmann::ordered_json& config);

// Returns layer_types: `other` for layers that are recurrent or have a window.
nlohmann::ordered_json write_layer_types(const DecoderArgs& args, const char* other);

// Writes one RoPE for all layers.
void write_rope(const DecoderArgs& args, nlohmann::ordered_json& config);

// Writes one RoPE for the layers with a window and one for the others. `windowed_theta`: the key under which transformers 4 reads
// the base of the first, if it has one.
void write_two_ropes(const DecoderArgs& args, nlohmann::ordered_json& config, const char* windowed_theta = nullptr);

// Read and write a mixture of experts with a softmax router and no shared expert. `count`: the key for the number of experts.
MoeArgs read_experts(ConfigKeys& keys, const MoeArgs& defaults);
void write_experts(const DecoderArgs& args, const char* count, nlohmann::ordered_json& config);

}  // namespace rhea
