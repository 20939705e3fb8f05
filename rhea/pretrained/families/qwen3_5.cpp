// Qwen3.5 and Qwen3.6: gated delta nets, with gated attention in some layers. Their mixtures have a gated shared expert.
// Qwen3-Next computes what those do. Its files fuse the projections of a delta net: see fused_head_order().
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kQwen35Defaults = {.vocab_size = 248320,
                                             .dim = 4096,
                                             .hidden_dim = 12288,
                                             .layers = 32,
                                             .heads = 16,
                                             .kv_heads = 4,
                                             .head_dim = 256,
                                             .positions = 32768,
                                             .rotated_part = 0.25};

constexpr DecoderDefaults kQwen35MoeDefaults = {.vocab_size = 248320,
                                                .dim = 2048,
                                                .hidden_dim = 512,
                                                .layers = 40,
                                                .heads = 16,
                                                .kv_heads = 2,
                                                .head_dim = 256,
                                                .positions = 32768,
                                                .rotated_part = 0.25};

constexpr DecoderDefaults kQwen3NextDefaults = {.vocab_size = 151936,
                                                .dim = 2048,
                                                .hidden_dim = 512,
                                                .layers = 48,
                                                .heads = 16,
                                                .kv_heads = 2,
                                                .head_dim = 256,
                                                .positions = 32768,
                                                .rotated_part = 0.25};

void set_qwen3_5_constants(DecoderArgs& args) {
  args.norm_offset = 1;
  args.qk_norm = QkNorm::kEachHead;
  args.attention_gate = true;
}

void read_qwen3_5(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  set_qwen3_5_constants(args);
  config.allows_partial_rope = true;
  config.read_attention_bias();
  args.conv_taps = keys.count("linear_conv_kernel_dim", 4);
  args.delta_net = {.key_heads = keys.count("linear_num_key_heads", 16),
                    .value_heads = keys.count("linear_num_value_heads", 32),
                    .key_dim = keys.count("linear_key_head_dim", 128),
                    .value_dim = keys.count("linear_value_head_dim", 128)};
  keys.expect("attn_output_gate", "true");
  keys.expect("output_gate_type", "\"swish\"");
  const std::int64_t interval = keys.count("full_attention_interval", 4);
  const std::vector<bool> is_linear =
      config.layers_of_type("linear_attention", [&](std::int64_t i) { return (i + 1) % interval != 0; });
  const LayerKind attention{.rope = config.rope()}, linear{.rope = std::nullopt, .mixer = Mixer::kDeltaNet};
  set_layer_kinds(args, [&](std::size_t i) { return is_linear[i] ? linear : attention; });
}

void write_qwen3_5(const DecoderArgs& args, nlohmann::ordered_json& config) {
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

TensorNames qwen3_5_names() {
  return hf_decoder_names({
      {"delta_net.in_proj_qkv", "linear_attn.in_proj_qkv"},
      {"delta_net.in_proj_z", "linear_attn.in_proj_z"},
      {"delta_net.in_proj_b", "linear_attn.in_proj_b"},
      {"delta_net.in_proj_a", "linear_attn.in_proj_a"},
      {"delta_net.conv", "linear_attn.conv1d"},
      {"delta_net.head_gain", "linear_attn.norm"},
      {"delta_net.out_proj", "linear_attn.out_proj"},
      {"delta_net.dt.bias", "linear_attn.dt_bias"},
      {"delta_net.log_rate.weight", "linear_attn.A_log"},
  });
}

void read_gguf_qwen35(GgufKeys& keys, DecoderArgs& args) {
  ignore_encoders(keys);
  set_qwen3_5_constants(args);
  args.conv_taps = keys.count("ssm.conv_kernel");
  ops::DeltaHeads& heads = args.delta_net;
  heads = {.key_heads = keys.count("ssm.group_count"),
           .value_heads = keys.count("ssm.time_step_rank"),
           .key_dim = keys.count("ssm.state_size")};
  heads.value_dim = keys.count("ssm.inner_size") / heads.value_heads;
  const GgufValue* reordered = keys.find("ssm.v_head_reordered");
  heads.tiled = heads.key_heads != heads.value_heads && (reordered == nullptr || reordered->boolean());
  ignore_rope_sections(keys);
  const GgufValue* listed = keys.find("attention.recurrent_layers");
  const std::vector<bool> is_listed = listed == nullptr ? std::vector<bool>() : layer_flags(*listed, args.layers);
  const auto interval = static_cast<std::size_t>(keys.count("full_attention_interval", 4));
  drop_prediction_blocks(keys, args);
  const LayerKind attention = args.kinds[0], linear{.rope = std::nullopt, .mixer = Mixer::kDeltaNet};
  set_layer_kinds(
      args, [&](std::size_t i) { return (listed != nullptr ? is_listed[i] : (i + 1) % interval != 0) ? linear : attention; });
}

void add_qwen35(const ArchitectureWriter& out, const DecoderArgs& args) {
  const ops::DeltaHeads& heads = args.delta_net;
  if (heads.key_dim != heads.value_dim) {
    fail("llama.cpp needs gated delta nets whose keys and values have the same size, not {} and {}", heads.key_dim,
         heads.value_dim);
  }
  out.count("ssm.conv_kernel", args.conv_taps);
  out.count("ssm.group_count", heads.key_heads);
  out.count("ssm.time_step_rank", heads.value_heads);
  out.count("ssm.state_size", heads.key_dim);
  out.count("ssm.inner_size", heads.value_width());
  std::int64_t interval = 1;
  while (interval <= args.layers && args.kind(interval - 1).mixer != Mixer::kAttention) {
    ++interval;
  }
  out.count("full_attention_interval", interval);
  const std::int64_t rotated = first_rope(args).rotated;
  const std::int64_t pairs = (rotated > 0 ? rotated : args.head_dim) / 2;
  add_rope_sections(out, {(pairs + 2) / 3, (pairs + 1) / 3, pairs / 3});
}

TensorNames gguf_qwen35_names() {
  return gguf_decoder_names({
      {"ffn_norm", "post_attention_norm"},
      {"delta_net.in_proj_qkv", "attn_qkv"},
      {"delta_net.in_proj_z", "attn_gate"},
      {"delta_net.in_proj_b", "ssm_beta"},
      {"delta_net.in_proj_a", "ssm_alpha"},
      {"delta_net.conv", "ssm_conv1d"},
      {"delta_net.dt", "ssm_dt"},
      {"delta_net.log_rate.weight", "ssm_a"},
      {"delta_net.head_gain", "ssm_norm"},
      {"delta_net.out_proj", "ssm_out"},
  });
}

void read_gated_mixture(DecoderConfig& config, std::int64_t experts, std::int64_t top_k) {
  read_qwen3_5(config);
  DecoderArgs& args = config.args;
  config.keys.expect("norm_topk_prob", "true");
  args.hidden_dim = config.keys.count("shared_expert_intermediate_size", 512);
  args.moe = read_experts(config.keys, {.experts = experts, .top_k = top_k, .normalize = true, .balance_coefficient = 0.001});
  args.moe.hidden_dim = config.keys.count("moe_intermediate_size", 512);
  args.moe.shared = SharedExpert::kGated;
}

void read_qwen3_5_moe(DecoderConfig& config) {
  read_gated_mixture(config, /*experts=*/256, /*top_k=*/8);
}

void read_qwen3_next(DecoderConfig& config) {
  config.keys.expect("decoder_sparse_step", "1");
  config.keys.expect("mlp_only_layers", "[]");
  read_gated_mixture(config, /*experts=*/512, /*top_k=*/10);
}

void write_qwen3_5_moe(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_qwen3_5(args, config);
  write_experts(args, "num_experts", config);
  config.erase("intermediate_size");
  config["shared_expert_intermediate_size"] = args.hidden_dim;
  config["moe_intermediate_size"] = args.moe.hidden_dim;
}

void write_qwen3_next(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_qwen3_5_moe(args, config);
  config.erase("rope_parameters");
  config["partial_rotary_factor"] = 1.0;  // unless write_rope() has another
  write_rope(args, config);
}

void read_gguf_qwen35moe(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_qwen35(keys, args);
  read_gguf_experts_beside_mlps(keys, args);
  args.hidden_dim = keys.count("expert_shared_feed_forward_length", args.hidden_dim);
  args.moe.shared = SharedExpert::kGated;
}

void read_gguf_qwen3next(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_qwen35moe(keys, args);
  args.delta_net.tiled = false;
}

void add_qwen35moe(const ArchitectureWriter& out, const DecoderArgs& args) {
  add_qwen35(out, args);
  add_experts(out, args);
  out.count("expert_shared_feed_forward_length", args.hidden_dim);
}

bool is_qwen3_5_encoder(std::string_view name, const ModelArgs& /*args*/) {
  return name.starts_with("model.visual.");
}

}  // namespace

Family qwen3_5_family() {
  return {.model_type = "qwen3_5_text",
          .hf = {.class_name = "Qwen3_5ForCausalLM",
                 .read = decoder_from_config(read_qwen3_5, kQwen35Defaults),
                 .write = decoder_to_config(write_qwen3_5),
                 .names = qwen3_5_names(),
                 .is_unused = is_qwen3_5_encoder,
                 .multimodal_type = "qwen3_5",
                 .multimodal_loads_as_text = true,
                 .has_image_encoder = true},
          .gguf = {.architecture = "qwen35",
                   .read = decoder_from_gguf(read_gguf_qwen35, {.has_sizes_per_layer = true}),
                   .write = decoder_to_gguf(add_qwen35),
                   .names = gguf_qwen35_names(),
                   .is_unused = is_after_last_layer},
          .matches = decoder_with([](const DecoderArgs& args) { return args.attention_gate; })};
}

Family qwen3_5_moe_family() {
  Family family = qwen3_5_family();
  family.model_type = "qwen3_5_moe_text";
  family.hf.class_name = "Qwen3_5MoeForCausalLM";
  family.hf.read = decoder_from_config(read_qwen3_5_moe, kQwen35MoeDefaults);
  family.hf.write = decoder_to_config(write_qwen3_5_moe);
  family.hf.names.prepend({{"feed_forward.w1", "mlp.shared_expert.gate_proj"},
                           {"feed_forward.w2", "mlp.shared_expert.down_proj"},
                           {"feed_forward.w3", "mlp.shared_expert.up_proj"},
                           {"moe.shared.router", "mlp.shared_expert_gate"}});
  family.hf.multimodal_type = "qwen3_5_moe";
  family.hf.has_image_encoder = false;
  family.gguf.architecture = "qwen35moe";
  family.gguf.read = decoder_from_gguf(read_gguf_qwen35moe, {.has_sizes_per_layer = true});
  family.gguf.write = decoder_to_gguf(add_qwen35moe);
  family.gguf.names.prepend({{"feed_forward.w1", "ffn_gate_shexp"},
                             {"feed_forward.w2", "ffn_down_shexp"},
                             {"feed_forward.w3", "ffn_up_shexp"},
                             {"moe.shared.router", "ffn_gate_inp_shexp"}});
  family.matches = decoder_with([](const DecoderArgs& args) { return args.moe.shared == SharedExpert::kGated; });
  return family;
}

Family qwen3_next_family() {
  Family family = qwen3_5_moe_family();
  family.model_type = "qwen3_next";
  family.hf = {.class_name = "Qwen3NextForCausalLM",
               .read = decoder_from_config(read_qwen3_next, kQwen3NextDefaults),
               .write = decoder_to_config(write_qwen3_next),
               .names = family.hf.names};
  family.hf.names.prepend({{"delta_net.in_proj_qkv", "linear_attn.in_proj_qkvz"},
                           {"delta_net.in_proj_z", "linear_attn.in_proj_qkvz"},
                           {"delta_net.in_proj_b", "linear_attn.in_proj_ba"},
                           {"delta_net.in_proj_a", "linear_attn.in_proj_ba"}});
  family.gguf.architecture = "qwen3next";
  family.gguf.read = decoder_from_gguf(read_gguf_qwen3next, {.has_sizes_per_layer = true});
  family.gguf.fused = {{"delta_net.in_proj_b", "ssm_ba"}, {"delta_net.in_proj_a", "ssm_ba"}};
  family.gguf.tiles_value_heads = false;
  family.matches = nullptr;
  return family;
}

}  // namespace rhea
