// IBM Granite: Llama with four multipliers, dense or as a mixture of experts. Granite 4 is supported where it has neither Mamba
// layers nor experts.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <cmath>

namespace rhea {
namespace {

constexpr DecoderDefaults kGraniteDefaults = {
    .vocab_size = 32000, .dim = 4096, .hidden_dim = 11008, .layers = 32, .heads = 32, .positions = 2048};

double default_attention_scale(const DecoderArgs& args) {
  return 1 / std::sqrt(static_cast<double>(args.head_dim));
}

void read_granite(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  config.read_attention_bias();
  args.feed_forward_bias = config.keys.boolean("mlp_bias", false);
  args.embedding_scale = config.keys.positive("embedding_multiplier", 1);
  args.residual_scale = config.keys.positive("residual_multiplier", 1);
  args.logits_divisor = config.keys.positive("logits_scaling", 1);
  const double scale = config.keys.positive("attention_multiplier", 1);
  args.attention_scale = scale == default_attention_scale(args) ? 0 : scale;
  args.kinds = {{.rope = config.rope()}};
}

void read_granite_hybrid(DecoderConfig& config) {
  ConfigKeys& keys = config.keys;
  for (const JsonView& type : keys.required("layer_types").items()) {
    if (type.string() != "attention" && type.string() != "full_attention") {
      type.refuse("Granite's Mamba layers are not supported, only models whose layers all use attention");
    }
  }
  if (const JsonView experts = keys.required("num_local_experts"); experts.to_json() != "0") {
    experts.refuse("Granite 4's mixtures of experts are not supported");
  }
  if (const JsonView positions = keys.required("position_embedding_type"); positions.to_json() != "\"rope\"") {
    positions.refuse("{} is not supported, only \"rope\"", positions.to_json());
  }
  keys.expect("normalization_function", "\"rmsnorm\"");
  config.args.hidden_dim = keys.count("shared_intermediate_size", 1024);
  read_granite(config);
}

void write_granite(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  config["mlp_bias"] = args.feed_forward_bias;
  config["embedding_multiplier"] = args.embedding_scale;
  config["residual_multiplier"] = args.residual_scale;
  config["logits_scaling"] = args.logits_divisor;
  config["attention_multiplier"] = args.attention_scale == 0 ? default_attention_scale(args) : args.attention_scale;
  write_rope(args, config);
}

void read_gguf_granite(GgufKeys& keys, DecoderArgs& args) {
  args.attention_scale = keys.positive("attention.scale", 0);
  args.embedding_scale = keys.positive("embedding_scale", 1);
  args.residual_scale = keys.positive("residual_scale", 1);
  args.logits_divisor = keys.positive("logit_scale", 1);
  if (static_cast<float>(args.attention_scale) == static_cast<float>(default_attention_scale(args))) {
    args.attention_scale = 0;
  }
  // llama.cpp uses this key to switch off RoPE.
  if (const GgufValue* has_rope = keys.find("rope.scaling.finetuned"); has_rope != nullptr && !has_rope->boolean()) {
    has_rope->refuse("Granite models without RoPE are not supported");
  }
  keys.ignore("ssm.");  // the dense Granite 4 has the hybrid's settings
  keys.ignore("expert_shared_feed_forward_length");
}

void add_granite(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.add("attention.scale", args.attention_scale == 0 ? default_attention_scale(args) : args.attention_scale);
  out.add("embedding_scale", args.embedding_scale);
  out.add("residual_scale", args.residual_scale);
  out.add("logit_scale", args.logits_divisor);
}

void read_granite_moe(DecoderConfig& config) {
  read_granite(config);
  config.args.moe = read_experts(config.keys, {.experts = 8, .top_k = 2, .normalize = true, .balance_coefficient = 0.001});
}

void write_granite_moe(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_granite(args, config);
  write_experts(args, "num_local_experts", config);
}

void read_gguf_granite_moe(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_granite(keys, args);
  read_gguf_experts(keys, args, /*normalize=*/true);
}

void add_granite_moe(const ArchitectureWriter& out, const DecoderArgs& args) {
  add_granite(out, args);
  add_experts(out, args);
}

bool has_multipliers(const DecoderArgs& args) {
  const bool is_scaled =
      args.residual_scale != 1 || args.logits_divisor != 1 || args.embedding_scale != 1 || args.attention_scale != 0;
  return is_scaled && !args.norm_after;
}

}  // namespace

Family granite_family() {
  return {.model_type = "granite",
          .hf = {.class_name = "GraniteForCausalLM",
                 .read = decoder_from_config(read_granite, kGraniteDefaults),
                 .write = decoder_to_config(write_granite)},
          .gguf = {.architecture = "granite",
                   .read = decoder_from_gguf(read_gguf_granite),
                   .write = decoder_to_gguf(add_granite),
                   .rope_layout = ops::RopeLayout::kNeighbours},
          .matches = decoder_with(has_multipliers)};
}

Family granite_moe_family() {
  return {.model_type = "granitemoe",
          .hf = {.class_name = "GraniteMoeForCausalLM",
                 .read = decoder_from_config(read_granite_moe, kGraniteDefaults),
                 .write = decoder_to_config(write_granite_moe),
                 .names = hf_decoder_names({{"moe.router", "block_sparse_moe.router.layer"},
                                            {"moe.experts.w1", "block_sparse_moe.input_linear"},
                                            {"moe.experts.w2", "block_sparse_moe.output_linear"},
                                            {"moe.experts.w3", "block_sparse_moe.input_linear"},
                                            {"moe.experts", "block_sparse_moe.experts"},
                                            {"moe.gate", "block_sparse_moe.router.weight"}})},
          .gguf = {.architecture = "granitemoe",
                   .read = decoder_from_gguf(read_gguf_granite_moe),
                   .write = decoder_to_gguf(add_granite_moe),
                   .rope_layout = ops::RopeLayout::kNeighbours},
          .matches = decoder_with([](const DecoderArgs& args) { return args.moe.experts > 0 && has_multipliers(args); })};
}

// Without its config.json, such a model is written and read as "granite".
Family granite4_family() {
  Family family = granite_family();
  family.model_type = "granitemoehybrid";
  family.hf = {.read = decoder_from_config(read_granite_hybrid, kGraniteDefaults),
               .names = hf_decoder_names({{"feed_forward.w1", "shared_mlp.input_linear"},
                                          {"feed_forward.w2", "shared_mlp.output_linear"},
                                          {"feed_forward.w3", "shared_mlp.input_linear"}})};
  family.gguf.read = nullptr;
  family.matches = nullptr;
  return family;
}

}  // namespace rhea
