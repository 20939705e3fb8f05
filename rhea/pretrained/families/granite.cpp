// IBM Granite: Llama with four multipliers. Granite 4 is supported where it has neither Mamba layers nor experts.
#include "rhea/pretrained/families/families.h"

#include <nlohmann/json.hpp>

#include <cmath>

namespace rhea {
namespace {

double default_attention_scale(const DecoderArgs& args) {
  return 1 / std::sqrt(static_cast<double>(args.head_dim));
}

}  // namespace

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
    experts.refuse("Granite's mixtures of experts are not supported");
  }
  if (const JsonView positions = keys.required("position_embedding_type"); positions.to_json() != "\"rope\"") {
    positions.refuse("{} is not supported, only \"rope\"", positions.to_json());
  }
  keys.expect("normalization_function", "\"rmsnorm\"");
  keys.ignore(
      {"mamba_", "num_experts_per_tok", "output_router_logits", "router_aux_loss_coef", "time_step_limit", "init_method"});
  config.args.hidden_dim = keys.count("shared_intermediate_size", 1024);
  read_granite(config);
}

void write_granite(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_model_type("granite", "Granite", config);
  config["attention_bias"] = args.qkv_bias;
  config["mlp_bias"] = args.feed_forward_bias;
  config["embedding_multiplier"] = args.embedding_scale;
  config["residual_multiplier"] = args.residual_scale;
  config["logits_scaling"] = args.logits_divisor;
  config["attention_multiplier"] = args.attention_scale == 0 ? default_attention_scale(args) : args.attention_scale;
}

}  // namespace rhea
