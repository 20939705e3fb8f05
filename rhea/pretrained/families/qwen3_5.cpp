// Dense Qwen3.5 and Qwen3.6: gated delta nets, with gated attention in some layers.
#include "rhea/pretrained/families/families.h"

#include <nlohmann/json.hpp>

namespace rhea {

void set_qwen3_5_constants(DecoderArgs& args) {
  args.norm_offset = 1;
  args.qk_norm = QkNorm::kEachHead;
  args.attention_gate = true;
}

void read_qwen3_5(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  set_qwen3_5_constants(args);
  config.read_attention_bias();
  args.conv_taps = keys.count("linear_conv_kernel_dim", 4);
  args.delta_net = {.key_heads = keys.count("linear_num_key_heads", 16),
                    .value_heads = keys.count("linear_num_value_heads", 32),
                    .key_dim = keys.count("linear_key_head_dim", 128),
                    .value_dim = keys.count("linear_value_head_dim", 128)};
  keys.expect("attn_output_gate", "true");
  keys.expect("output_gate_type", "\"swish\"");
  keys.ignore({"mtp_", "mamba_ssm_dtype", "mlp_only_layers"});
  // For text, the three axes of multimodal RoPE have the same position.
  config.other_rope_keys = {"mrope_section", "mrope_interleaved"};
  const std::int64_t interval = keys.count("full_attention_interval", 4);
  const std::vector<bool> is_linear =
      config.layers_of_type("linear_attention", [&](std::int64_t i) { return (i + 1) % interval != 0; });
  const LayerKind attention{.rope = config.rope()}, linear{.rope = std::nullopt, .mixer = Mixer::kDeltaNet};
  set_layer_kinds(args, [&](std::size_t i) { return is_linear[i] ? linear : attention; });
}

void write_qwen3_5(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_model_type("qwen3_5_text", "Qwen3_5", config);
  const ops::RopeOptions rope = first_rope(args);
  const std::int64_t rotated = rope.rotated > 0 ? rope.rotated : args.head_dim, pairs = rotated / 2;
  config["rope_parameters"] = write_rope_parameters(rope);
  config["rope_parameters"]["partial_rotary_factor"] = static_cast<double>(rotated) / static_cast<double>(args.head_dim);
  config["rope_parameters"]["mrope_section"] = {(pairs + 2) / 3, (pairs + 1) / 3, pairs / 3};
  config["rope_parameters"]["mrope_interleaved"] = true;
  config["attention_bias"] = args.qkv_bias;
  config["layer_types"] = write_layer_types(args, "linear_attention");
  config["linear_conv_kernel_dim"] = args.conv_taps;
  config["linear_num_key_heads"] = args.delta_net.key_heads;
  config["linear_num_value_heads"] = args.delta_net.value_heads;
  config["linear_key_head_dim"] = args.delta_net.key_dim;
  config["linear_value_head_dim"] = args.delta_net.value_dim;
}

}  // namespace rhea
