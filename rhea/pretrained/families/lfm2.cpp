// Liquid AI's LFM2 and LFM2.5: gated short convolutions, with attention in some layers. Their mixtures have a sigmoid router.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace rhea {
namespace {

constexpr DecoderDefaults kLfm2Defaults = {.vocab_size = 65536,
                                           .dim = 2560,
                                           .hidden_dim = 12288,
                                           .layers = 32,
                                           .heads = 32,
                                           .kv_heads = 8,
                                           .positions = 128000,
                                           .norm_eps = 1e-5,
                                           .theta = 1e6,
                                           .tied = true};

constexpr DecoderDefaults kLfm2MoeDefaults = {.vocab_size = 65536,
                                              .dim = 2048,
                                              .hidden_dim = 7168,
                                              .layers = 32,
                                              .heads = 32,
                                              .kv_heads = 8,
                                              .positions = 128000,
                                              .norm_eps = 1e-5,
                                              .theta = 1e6,
                                              .tied = true};
constexpr std::int64_t kGgufSigmoidGating = 2;

std::int64_t lfm2_hidden_dim(ConfigKeys& keys, std::int64_t intermediate_size) {
  const std::int64_t size = keys.count("block_ff_dim", intermediate_size), multiple = keys.count("block_multiple_of", 256);
  const double multiplier = keys.positive("block_ffn_dim_multiplier", 1);
  if (!keys.boolean("block_auto_adjust_ff_dim", true)) {
    return size;
  }
  const std::int64_t two_thirds = 2 * size / 3;
  if (keys.is_null("block_ffn_dim_multiplier")) {
    return two_thirds;
  }
  if (multiplier > 64) {
    keys.required("block_ffn_dim_multiplier").refuse("expected at most 64");
  }
  const auto scaled = static_cast<std::int64_t>(multiplier * static_cast<double>(two_thirds));
  return (scaled + multiple - 1) / multiple * multiple;
}

std::vector<bool> convolution_layers(DecoderConfig& config) {
  const auto listed = config.keys.find("full_attn_idxs");
  std::set<std::int64_t> attention;
  for (const JsonView& index : listed ? listed->items() : std::vector<JsonView>()) {
    attention.insert(index.integer(0, config.args.layers - 1));
  }
  return config.layers_of_type("conv", [&](std::int64_t i) { return listed && !attention.contains(i); });
}

void read_lfm2(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  args.qk_norm = QkNorm::kEachHead;
  args.norm_eps = keys.positive("norm_eps", 1e-5);
  args.tied = keys.boolean("tie_embedding", args.tied);
  args.hidden_dim = lfm2_hidden_dim(keys, args.hidden_dim);
  args.conv_taps = keys.count("conv_L_cache", 3);
  keys.expect("conv_bias", "false");
  keys.expect("block_use_swiglu", "true");
  keys.expect("use_pos_enc", "true");
  // Published files repeat sizes under other names, and say how the weights were initialized.
  const std::vector<bool> is_conv = convolution_layers(config);
  const LayerKind attention{.rope = config.rope()}, conv{.rope = std::nullopt, .mixer = Mixer::kShortConv};
  if (const auto theta = keys.find("theta"); theta && theta->number() != config.rope().theta) {
    theta->refuse("differs from rope_theta, and releases of transformers disagree on which of the two applies");
  }
  set_layer_kinds(args, [&](std::size_t i) { return is_conv[i] ? conv : attention; });
}

void write_lfm2(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config.erase("rms_norm_eps");
  config["norm_eps"] = args.norm_eps;
  config["block_auto_adjust_ff_dim"] = false;
  config["conv_L_cache"] = args.conv_taps;
  config["conv_bias"] = false;
  config["layer_types"] = write_layer_types(args, "conv");
  write_rope(args, config);
}

TensorNames lfm2_names() {
  return hf_decoder_names({
      {"norm.weight", "model.embedding_norm.weight"},
      {"attention_norm", "operator_norm"},
      {"attention.wo", "self_attn.out_proj"},
      {"attention.q_norm", "self_attn.q_layernorm"},
      {"attention.k_norm", "self_attn.k_layernorm"},
      {"ffn_norm", "ffn_norm"},
      {"feed_forward.w1", "feed_forward.w1"},
      {"feed_forward.w2", "feed_forward.w2"},
      {"feed_forward.w3", "feed_forward.w3"},
      {"short_conv.in_proj", "conv.in_proj"},
      {"short_conv.conv", "conv.conv"},
      {"short_conv.out_proj", "conv.out_proj"},
  });
}

void read_gguf_lfm2(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = QkNorm::kEachHead;
  args.conv_taps = keys.count("shortconv.l_cache");
  const std::vector<std::int64_t> kv_heads = keys.per_layer("attention.head_count_kv", args.layers);
  const LayerKind attention = args.kinds[0], conv{.rope = std::nullopt, .mixer = Mixer::kShortConv};
  set_layer_kinds(args, [&](std::size_t i) { return kv_heads[i] == 0 ? conv : attention; });
}

void add_lfm2(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.count("shortconv.l_cache", args.conv_taps);
}

TensorNames gguf_lfm2_names() {
  return gguf_decoder_names({
      {"norm", "token_embd_norm"},
      {"short_conv.in_proj", "shortconv.in_proj"},
      {"short_conv.conv", "shortconv.conv"},
      {"short_conv.out_proj", "shortconv.out_proj"},
  });
}

void set_lfm2_router(DecoderArgs& args, std::int64_t dense_layers) {
  args.moe.score = RouterScore::kSigmoid;
  args.moe.normalize_eps = 1e-6;
  set_dense_layers(args, dense_layers);
}

void read_lfm2_moe(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  const std::int64_t of_mlp = args.hidden_dim;  // which only the dense family adjusts
  read_lfm2(config);
  args.hidden_dim = of_mlp;
  args.moe = read_experts(keys, {.experts = 32, .top_k = 4});
  args.moe.normalize = keys.boolean("norm_topk_prob", true);
  args.moe.hidden_dim = keys.count("moe_intermediate_size", 1792);
  args.moe.has_choice_bias = keys.boolean("use_expert_bias", true);
  args.moe.scale = keys.positive("routed_scaling_factor", 1);
  set_lfm2_router(args, keys.count("num_dense_layers", 2, 0));
}

void write_lfm2_moe(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_lfm2(args, config);
  write_experts(args, "num_experts", config);
  config["norm_topk_prob"] = args.moe.normalize;
  config["moe_intermediate_size"] = args.moe.hidden_dim;
  config["use_expert_bias"] = args.moe.has_choice_bias;
  config["routed_scaling_factor"] = args.moe.scale;
  config["num_dense_layers"] = count_dense_layers(args);
}

void read_gguf_lfm2moe(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_lfm2(keys, args);
  read_gguf_experts_beside_mlps(keys, args);
  keys.expect("expert_gating_func", kGgufSigmoidGating);
  args.moe.has_choice_bias = true;
  set_lfm2_router(args, keys.count("leading_dense_block_count", 0, 0));
}

void add_lfm2moe(const ArchitectureWriter& out, const DecoderArgs& args) {
  add_lfm2(out, args);
  add_experts(out, args);
  out.count("expert_gating_func", kGgufSigmoidGating);
  out.add("leading_dense_block_count", static_cast<std::uint32_t>(count_dense_layers(args)));
}

}  // namespace

Family lfm2_family() {
  return {.model_type = "lfm2",
          .hf = {.class_name = "Lfm2ForCausalLM",
                 .read = decoder_from_config(read_lfm2, kLfm2Defaults),
                 .write = decoder_to_config(write_lfm2),
                 .names = lfm2_names()},
          .gguf = {.architecture = "lfm2",
                   .read = decoder_from_gguf(read_gguf_lfm2, {.has_sizes_per_layer = true}),
                   .write = decoder_to_gguf(add_lfm2),
                   .names = gguf_lfm2_names()},
          .matches = decoder_with([](const DecoderArgs& args) { return args.conv_taps > 0; })};
}

Family lfm2_moe_family() {
  Family family = lfm2_family();
  family.model_type = "lfm2_moe";
  family.hf.class_name = "Lfm2MoeForCausalLM";
  family.hf.read = decoder_from_config(read_lfm2_moe, kLfm2MoeDefaults);
  family.hf.write = decoder_to_config(write_lfm2_moe);
  family.hf.names.prepend({{"moe.router", "feed_forward.gate"},
                           {"moe.choice.bias", "feed_forward.expert_bias"},
                           {"moe.experts.w1", "feed_forward.experts.*.w1"},
                           {"moe.experts.w2", "feed_forward.experts.*.w2"},
                           {"moe.experts.w3", "feed_forward.experts.*.w3"},
                           {"moe.experts", "feed_forward.experts"},
                           {"moe.gate", "feed_forward.gate.weight"}});
  family.gguf.architecture = "lfm2moe";
  family.gguf.read = decoder_from_gguf(read_gguf_lfm2moe, {.has_sizes_per_layer = true});
  family.gguf.write = decoder_to_gguf(add_lfm2moe);
  family.gguf.names.prepend({{"moe.choice", "exp_probs_b"}});
  family.matches =
      decoder_with([](const DecoderArgs& args) { return args.conv_taps > 0 && args.moe.score == RouterScore::kSigmoid; });
  return family;
}

}  // namespace rhea
