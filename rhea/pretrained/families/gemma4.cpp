// Gemma 4: per-layer embeddings, shared keys and values, and larger heads in the layers without a window. Its mixture has experts
// beside each MLP.
#include "rhea/core/text.h"
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

namespace rhea {
namespace {

constexpr DecoderDefaults kGemma4Defaults = {.vocab_size = 262144,
                                             .dim = 2304,
                                             .hidden_dim = 9216,
                                             .layers = 30,
                                             .heads = 8,
                                             .kv_heads = 4,
                                             .head_dim = 256,
                                             .positions = 131072,
                                             .theta = 1e6,
                                             .tied = true};

// Proportional RoPE leaves the slower pairs of a head unrotated. As in GGUF files, their frequencies are divided by this.
constexpr double kUnrotated = 1e30F;

ops::RopeOptions read_proportional_rope(const JsonView& parameters, std::int64_t head_dim) {
  ConfigKeys keys(parameters);
  const std::string type = keys.string("rope_type", "default");
  if (type != "default" && type != "proportional") {
    parameters.refuse("positions of type \"{}\" are not supported for Gemma 4, only default and proportional", type);
  }
  ops::RopeOptions rope{.theta = keys.positive("rope_theta")};
  if (type == "proportional") {
    const double fraction = std::min(keys.positive("partial_rotary_factor", 1), 1.0);
    std::vector<double> factors(static_cast<std::size_t>(fraction * static_cast<double>(head_dim) / 2), 1);
    factors.resize(head_dim / 2, kUnrotated);
    rope.scaling = ops::FactorScaling{.short_factors = factors, .long_factors = factors, .original_max_position = 0};
  }
  return rope;
}

nlohmann::ordered_json write_proportional_rope(const ops::RopeOptions& rope) {
  const auto* scaling = std::get_if<ops::FactorScaling>(&rope.scaling);
  if (scaling == nullptr) {
    return write_rope_parameters(rope);
  }
  const auto rotated = static_cast<double>(std::ranges::count(scaling->long_factors, 1.0));
  return {{"rope_type", "proportional"},
          {"partial_rotary_factor", rotated / static_cast<double>(scaling->long_factors.size())},
          {"rope_theta", rope.theta}};
}

// Returns the heads of each layer. Published files give those of all full layers; transformers 5 writes them layer by layer.
std::vector<LayerKind> read_gemma4_heads(DecoderConfig& config, const std::vector<bool>& windowed, bool values_from_keys) {
  const DecoderArgs& args = config.args;
  const std::int64_t head_dim = config.keys.count("global_head_dim", 512);
  const std::int64_t kv_heads = config.keys.count("num_global_key_value_heads", args.kv_heads);
  const auto listed = config.keys.find("per_layer_config");
  std::vector<LayerKind> kinds(args.layers);
  if (!listed) {
    for (std::size_t i = 0; i < kinds.size(); ++i) {
      kinds[i].head_dim = windowed[i] ? 0 : head_dim;
      kinds[i].kv_heads = windowed[i] || !values_from_keys ? 0 : kv_heads;
    }
    return kinds;
  }
  for (const auto& [name, overrides] : listed->fields()) {
    const auto layer = parse_number<std::size_t>(name);
    if (!layer || *layer >= kinds.size()) {
      overrides.refuse("expected the number of one of the {} layers", args.layers);
    }
    ConfigKeys keys(overrides);
    kinds[*layer].head_dim = keys.count("head_dim", 0);
    kinds[*layer].kv_heads = keys.count("num_key_value_heads", 0);
  }
  return kinds;
}

ops::RopeOptions read_gemma4_rope(ConfigKeys& keys, bool has_window, std::int64_t head_dim) {
  if (const auto parameters = keys.find("rope_parameters")) {
    return read_proportional_rope((*parameters)[has_window ? "sliding_attention" : "full_attention"], head_dim);
  }
  const std::string name = "config.json";
  std::string defaults = has_window ? R"({"rope_theta": 1e4})"
                                    : R"({"rope_type": "proportional", "partial_rotary_factor": 0.25, "rope_theta": 1e6})";
  JsonParser parser;
  return read_proportional_rope(parser.parse(name, defaults), head_dim);
}

void read_gemma4_layers(DecoderConfig& config, std::int64_t usual_window) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  std::vector<bool> windowed = config.windowed_layers([](std::int64_t i) { return (i + 1) % 6 != 0; });
  windowed.back() = false;  // transformers enforces it
  const std::int64_t window = keys.count("sliding_window", usual_window), shared = keys.count("num_kv_shared_layers", 0, 0);
  const bool values_from_keys = keys.boolean("attention_k_eq_v", false), is_wide = keys.boolean("use_double_wide_mlp", false);
  const std::vector<LayerKind> heads = read_gemma4_heads(config, windowed, values_from_keys);
  set_layer_kinds(args, [&](std::size_t i) {
    LayerKind kind = heads[i];
    kind.head_dim = kind.head_dim == args.head_dim ? 0 : kind.head_dim;
    kind.kv_heads = kind.kv_heads == args.kv_heads ? 0 : kind.kv_heads;
    kind.window = windowed[i] ? window : 0;
    kind.rope = read_gemma4_rope(keys, windowed[i], args.head_dim_of(kind));
    kind.shares_kv = static_cast<std::int64_t>(i) >= args.layers - shared;
    kind.values_from_keys = values_from_keys && !windowed[i] && !kind.shares_kv;
    kind.hidden_dim = is_wide && kind.shares_kv ? 2 * args.hidden_dim : 0;
    return kind;
  });
}

void set_gemma4_constants(DecoderArgs& args) {
  args.norm_after = true;
  args.qk_norm = QkNorm::kEachHead;
  args.gate = Gate::kGeluTanh;
  args.embedding_scale = std::sqrt(static_cast<double>(args.dim));
  args.attention_scale = 1;
  args.value_norm = true;
  args.layer_scale = true;
}

void read_gemma4_blocks(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  set_gemma4_constants(args);
  config.read_attention_bias();
  if (keys.boolean("enable_moe_block", false)) {
    const auto required_count = [&keys](const char* name) { return keys.count(name, keys.required(name).integer(1, 1 << 30)); };
    args.moe = {.experts = required_count("num_experts"),
                .top_k = required_count("top_k_experts"),
                .normalize = true,
                .hidden_dim = required_count("moe_intermediate_size"),
                .shared = SharedExpert::kOwnNorms};
  }
  keys.expect("use_bidirectional_attention", "\"vision\"");  // applies to image tokens
  args.logit_softcap = keys.positive("final_logit_softcapping", 0);
}

// Gemma 4 12B has no per-layer embeddings.
void read_gemma4_unified(DecoderConfig& config) {
  read_gemma4_blocks(config);
  read_gemma4_layers(config, 1024);
}

void read_gemma4(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  read_gemma4_blocks(config);
  args.per_layer_dim = keys.count("hidden_size_per_layer_input", 256, 0);
  if (keys.count("vocab_size_per_layer_input", 262144, 0) != args.vocab_size && args.per_layer_dim > 0) {
    keys.required("vocab_size_per_layer_input").refuse("expected vocab_size, {}", args.vocab_size);
  }
  read_gemma4_layers(config, 512);
}

void write_gemma4(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config.erase("hidden_act");
  config["hidden_activation"] = activation_name(args);
  config["attention_bias"] = args.qkv_bias;
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  config["final_logit_softcapping"] = args.logit_softcap > 0 ? nlohmann::ordered_json(args.logit_softcap) : nullptr;
  config["hidden_size_per_layer_input"] = args.per_layer_dim;
  config["vocab_size_per_layer_input"] = args.vocab_size;
  config["attention_k_eq_v"] = std::ranges::any_of(args.kinds, &LayerKind::values_from_keys);
  config["use_double_wide_mlp"] = std::ranges::any_of(args.kinds, [](const LayerKind& kind) { return kind.hidden_dim > 0; });
  std::int64_t shared = 0;
  for (std::int64_t i = 0; i < args.layers; ++i) {
    const LayerKind& kind = args.kind(i);
    shared += kind.shares_kv ? 1 : 0;
    config["rope_parameters"][kind.window > 0 ? "sliding_attention" : "full_attention"] =
        write_proportional_rope(kind.rope.value_or(ops::RopeOptions()));
    if (kind.window > 0) {
      config["sliding_window"] = kind.window;
    } else {
      config["global_head_dim"] = args.head_dim_of(kind);
      config["num_global_key_value_heads"] = args.kv_heads_of(kind);
    }
  }
  config["num_kv_shared_layers"] = shared;
  if (args.moe.experts > 0) {
    config["enable_moe_block"] = true;
    config["num_experts"] = args.moe.experts;
    config["top_k_experts"] = args.moe.top_k;
    config["moe_intermediate_size"] = args.moe.hidden_dim;
  }
}

TensorNames gemma4_names() {
  return hf_decoder_names({
      {"ffn_norm", "pre_feedforward_layernorm"},
      {"per_layer_embeddings.weight", "model.embed_tokens_per_layer.weight"},
      {"per_layer_model_projection.weight", "model.per_layer_model_projection.weight"},
      {"per_layer_norm.weight", "model.per_layer_projection_norm.weight"},
      {"per_layer.gate", "per_layer_input_gate"},
      {"per_layer.projection", "per_layer_projection"},
      {"per_layer.norm", "post_per_layer_input_norm"},
      {"output_scale.weight", "layer_scalar"},
      {"moe.shared.norm_after", "post_feedforward_layernorm_1"},
      {"moe.norm", "pre_feedforward_layernorm_2"},
      {"moe.norm_after", "post_feedforward_layernorm_2"},
      {"moe.router", "router.proj"},
      {"moe.router_scale.weight", "router.scale"},
      {"moe.expert_scale.weight", "router.per_expert_scale"},
      {"moe.experts.w1.weight", "experts.gate_up_proj"},
      {"moe.experts.w2.weight", "experts.down_proj"},
      {"moe.experts.w3.weight", "experts.gate_up_proj"},
      {"moe.experts", "experts"},
      {"moe.gate", "router.proj"},
  });
}

// Published files have key and value weights also for the layers that read another layer's.
bool is_in_layer_that_shares_kv(std::string_view name, std::string_view layers, const DecoderArgs& args) {
  const std::optional<std::int64_t> layer = layer_in_name(name, layers);
  return layer && *layer < args.layers && args.kind(*layer).shares_kv;
}

bool is_unused_by_gemma4(std::string_view name, const ModelArgs& args) {
  if (name.ends_with(".k_proj.weight") || name.ends_with(".v_proj.weight") || name.ends_with(".k_norm.weight")) {
    if (is_in_layer_that_shares_kv(name, "model.layers.", decoder_args(args))) {
      return true;
    }
  }
  return name.starts_with("model.audio_tower.") || name.starts_with("model.embed_vision.") ||
         name.starts_with("model.embed_audio.") || name.starts_with("model.vision_embedder.");
}

// The common keys describe the layers without a window, and DecoderArgs the first layer.
void read_gguf_gemma4(GgufKeys& keys, DecoderArgs& args) {
  ignore_encoders(keys);
  set_gemma4_constants(args);
  args.logit_softcap = keys.positive("final_logit_softcapping", 0);
  args.per_layer_dim = keys.count("embedding_length_per_layer_input", 0, 0);
  if (keys.count("expert_count", 0, 0) > 0) {
    read_gguf_experts_beside_mlps(keys, args);
    args.moe.shared = SharedExpert::kOwnNorms;
  }
  const std::int64_t full_head_dim = std::exchange(args.head_dim, keys.count("attention.key_length_swa", args.head_dim));
  keys.expect("attention.value_length_swa", static_cast<double>(args.head_dim));
  keys.expect("rope.dimension_count_swa", static_cast<double>(args.head_dim));
  ops::RopeOptions full_rope = first_rope(args);
  if (auto* factors = std::get_if<ops::FactorScaling>(&full_rope.scaling)) {
    factors->original_max_position = 0;
  }
  const LayerKind full{.rope = full_rope, .head_dim = full_head_dim == args.head_dim ? 0 : full_head_dim};
  const LayerKind windowed{.window = keys.count("attention.sliding_window"),
                           .rope = ops::RopeOptions{.theta = keys.positive("rope.freq_base_swa", 10000.0)}};
  const std::vector<bool> has_window = layer_flags(keys.required("attention.sliding_window_pattern"), args.layers);
  const std::vector<std::int64_t> kv_heads = keys.per_layer("attention.head_count_kv", args.layers);
  const std::vector<std::int64_t> hidden_dims = keys.per_layer("feed_forward_length", args.layers);
  const std::int64_t first_shared = args.layers - keys.count("attention.shared_kv_layers", 0, 0);
  set_layer_kinds(args, [&](std::size_t i) {
    LayerKind kind = has_window[i] ? windowed : full;
    kind.kv_heads = kv_heads[i] == args.kv_heads ? 0 : kv_heads[i];
    kind.hidden_dim = hidden_dims[i] == args.hidden_dim ? 0 : hidden_dims[i];
    kind.shares_kv = static_cast<std::int64_t>(i) >= first_shared;
    kind.values_from_keys = !kind.shares_kv && !keys.file().tensors().contains(fmt::format("blk.{}.attn_v.weight", i));
    return kind;
  });
}

void add_gemma4(const ArchitectureWriter& out, const DecoderArgs& args) {
  std::vector<bool> has_window;
  std::int64_t shared = 0;
  for (std::int64_t i = 0; i < args.layers; ++i) {
    has_window.push_back(args.kind(i).window > 0);
    shared += args.kind(i).shares_kv ? 1 : 0;
  }
  out.add("attention.sliding_window_pattern", has_window);
  out.count("attention.shared_kv_layers", shared);
  out.count("embedding_length_per_layer_input", args.per_layer_dim);
  for (const char* name : {"attention.key_length_swa", "attention.value_length_swa", "rope.dimension_count_swa"}) {
    out.count(name, args.head_dim);
  }
  if (args.logit_softcap > 0) {
    out.add("final_logit_softcapping", args.logit_softcap);
  }
  if (args.moe.experts > 0) {
    add_experts(out, args);
  }
}

TensorNames gguf_gemma4_names() {
  return gguf_decoder_names({
      {"per_layer_embeddings", "per_layer_token_embd"},
      {"per_layer_model_projection", "per_layer_model_proj"},
      {"per_layer_norm", "per_layer_proj_norm"},
      {"per_layer.gate", "inp_gate"},
      {"per_layer.projection", "proj"},
      {"per_layer.norm", "post_norm"},
      {"output_scale", "layer_output_scale"},
      {"moe.shared.norm_after", "post_ffw_norm_1"},
      {"moe.norm", "pre_ffw_norm_2"},
      {"moe.norm_after", "post_ffw_norm_2"},
      {"moe.router_scale.weight", "ffn_gate_inp.scale"},
      {"moe.expert_scale.weight", "ffn_down_exps.scale"},
  });
}

bool is_unused_by_gguf_gemma4(std::string_view name, const ModelArgs& args) {
  const bool is_key_or_value = name.find(".attn_k") != std::string_view::npos || name.find(".attn_v") != std::string_view::npos;
  return is_key_or_value && is_in_layer_that_shares_kv(name, "blk.", decoder_args(args));
}

}  // namespace

Family gemma4_family() {
  return {.model_type = "gemma4_text",
          .hf = {.class_name = "Gemma4ForCausalLM",
                 .read = decoder_from_config(read_gemma4, kGemma4Defaults),
                 .write = decoder_to_config(write_gemma4),
                 .names = gemma4_names(),
                 .is_unused = is_unused_by_gemma4,
                 .multimodal_type = "gemma4"},
          .gguf = {.architecture = "gemma4",
                   .read = decoder_from_gguf(read_gguf_gemma4, {.has_sizes_per_layer = true}),
                   .write = decoder_to_gguf(add_gemma4, /*has_two_ropes=*/true),
                   .names = gguf_gemma4_names(),
                   .is_unused = is_unused_by_gguf_gemma4,
                   .lists_merges = true,
                   .ignores_adapter_of = "per_layer_model_proj.weight"},
          .matches = decoder_with([](const DecoderArgs& args) { return args.value_norm; })};
}

Family gemma4_unified_family() {
  DecoderDefaults defaults = kGemma4Defaults;
  defaults.positions = 262144;
  Family family = gemma4_family();
  family.model_type = "gemma4_unified_text";
  family.hf.class_name = "Gemma4UnifiedForCausalLM";
  family.hf.read = decoder_from_config(read_gemma4_unified, defaults);
  family.hf.multimodal_type = "gemma4_unified";
  family.gguf.read = nullptr;
  family.matches = nullptr;
  return family;
}

}  // namespace rhea
