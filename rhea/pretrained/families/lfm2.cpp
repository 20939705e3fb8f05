// Liquid AI's LFM2 and LFM2.5: gated short convolutions, with attention in some layers.
#include "rhea/pretrained/families/families.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace rhea {
namespace {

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

}  // namespace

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
  keys.ignore({"block_dim", "block_norm_eps", "block_mlp_init_scale", "block_out_init_scale", "block_use_xavier_init", "conv_dim",
               "conv_use_xavier_init", "num_heads"});
  const std::vector<bool> is_conv = convolution_layers(config);
  const LayerKind attention{.rope = config.rope()}, conv{.rope = std::nullopt, .mixer = Mixer::kShortConv};
  if (const auto theta = keys.find("theta"); theta && theta->number() != config.rope().theta) {
    theta->refuse("differs from rope_theta, and releases of transformers disagree on which of the two applies");
  }
  set_layer_kinds(args, [&](std::size_t i) { return is_conv[i] ? conv : attention; });
}

void write_lfm2(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_model_type("lfm2", "Lfm2", config);
  config.erase("rms_norm_eps");
  config["norm_eps"] = args.norm_eps;
  config["block_auto_adjust_ff_dim"] = false;
  config["conv_L_cache"] = args.conv_taps;
  config["conv_bias"] = false;
  config["layer_types"] = write_layer_types(args, "conv");
}

}  // namespace rhea
