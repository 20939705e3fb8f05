#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {

DecoderConfig::DecoderConfig(const JsonView& config, const DecoderDefaults& defaults) : keys(config), defaults_(defaults) {
  args.vocab_size = keys.count("vocab_size", defaults.vocab_size);
  args.dim = keys.count("hidden_size", defaults.dim);
  args.hidden_dim = keys.count("intermediate_size", defaults.hidden_dim);
  args.layers = keys.count("num_hidden_layers", defaults.layers);
  args.heads = keys.count("num_attention_heads", defaults.heads);
  const bool one_each = defaults.kv_heads == 0 || keys.is_null("num_key_value_heads");
  args.kv_heads = keys.count("num_key_value_heads", one_each ? args.heads : defaults.kv_heads);
  args.head_dim = keys.count("head_dim", defaults.head_dim > 0 ? defaults.head_dim : args.dim / args.heads);
  args.max_seq_len = keys.count("max_position_embeddings", defaults.positions);
  args.norm_eps = keys.positive("rms_norm_eps", defaults.norm_eps);
  args.tied = keys.boolean("tie_word_embeddings", defaults.tied);
  args.rope_layout = ops::RopeLayout::kHalves;
}

void DecoderConfig::expect_no_bias() {
  for (const char* name : {"attention_bias", "mlp_bias", "lm_head_bias"}) {
    keys.expect(name, "false");
  }
}

RopeDefaults DecoderConfig::rope_defaults(double theta) {
  return {.theta = theta,
          .rotated_part = keys.positive("partial_rotary_factor", defaults_.rotated_part),
          .head_dim = args.head_dim,
          .max_positions = args.max_seq_len,
          .original_max_positions = keys.count("original_max_position_embeddings", defaults_.original_positions)};
}

ops::RopeOptions DecoderConfig::rope() {
  const auto scaling = keys.find("rope_scaling"), parameters = keys.find("rope_parameters");
  return read_rope(scaling ? scaling : parameters, rope_defaults(theta()));
}

ops::RopeOptions DecoderConfig::rope(bool has_window, double theta) {
  const auto scaling = keys.find("rope_scaling"), parameters = keys.find("rope_parameters");
  if (!parameters) {
    return read_rope(has_window ? std::nullopt : scaling, rope_defaults(theta));
  }
  ConfigKeys kinds(*parameters);
  const auto near = kinds.find("sliding_attention"), far = kinds.find("full_attention");
  ops::RopeOptions rope = read_rope(has_window ? near : far, rope_defaults(theta));
  if (const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling); yarn != nullptr && !yarn->truncates) {
    parameters->refuse("\"truncate\": false is not supported for one kind of layer, where transformers ignores it");
  }
  return rope;
}

std::vector<bool> DecoderConfig::layer_types(std::string_view other) {
  std::vector<bool> has_type;
  const auto types = keys.find("layer_types");
  if (!types) {
    return has_type;
  }
  for (const JsonView& type : types->items()) {
    if (type.string() != other && type.string() != "full_attention") {
      type.refuse("\"{}\" is not supported, only {} and full_attention", type.string(), other);
    }
    has_type.push_back(type.string() == other);
  }
  if (std::ssize(has_type) != args.layers) {
    types->refuse("expected one for each of the {} layers, found {}", args.layers, has_type.size());
  }
  return has_type;
}

ConfigReader decoder_from_config(void (*read)(DecoderConfig&), const DecoderDefaults& defaults) {
  return [read, defaults](const JsonView& config) {
    DecoderConfig decoder(config, defaults);
    read(decoder);
    const std::string activation = fmt::format("\"{}\"", activation_name(decoder.args));
    decoder.keys.expect(decoder.args.gate == Gate::kGeluTanh ? "hidden_activation" : "hidden_act", activation);
    decoder.keys.expect("is_causal", "true");
    const bool rotates_parts =
        std::ranges::any_of(decoder.args.kinds, [](const auto& kind) { return kind.rope && kind.rope->rotated; });
    if (rotates_parts && !decoder.allows_partial_rope) {
      config.refuse("partial_rotary_factor: models of type \"{}\" rotate whole heads", config["model_type"].string());
    }
    return decoder.args;
  };
}

ConfigWriter decoder_to_config(void (*write)(const DecoderArgs&, nlohmann::ordered_json&)) {
  return [write](const ModelArgs& model, nlohmann::ordered_json& config) {
    const DecoderArgs& args = decoder_args(model);
    config["vocab_size"] = args.vocab_size;
    config["hidden_size"] = args.dim;
    config["intermediate_size"] = args.hidden_dim;
    config["num_hidden_layers"] = args.layers;
    config["num_attention_heads"] = args.heads;
    config["num_key_value_heads"] = args.kv_heads;
    config["head_dim"] = args.head_dim;
    config["max_position_embeddings"] = args.max_seq_len;
    config["rms_norm_eps"] = args.norm_eps;
    config["tie_word_embeddings"] = args.tied;
    config["hidden_act"] = activation_name(args);
    write(args, config);
  };
}

const char* activation_name(const DecoderArgs& args) {
  return args.gate == Gate::kGeluTanh ? "gelu_pytorch_tanh" : "silu";
}

void write_window(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["sliding_window"] = nullptr;
  if (const std::int64_t window = largest_window(args); window > 0) {
    config["sliding_window"] = window;
  }
}

nlohmann::ordered_json write_layer_types(const DecoderArgs& args, const char* other) {
  auto types = nlohmann::ordered_json::array();
  for (std::int64_t i = 0; i < args.layers; ++i) {
    types.push_back(args.kind(i).mixer == Mixer::kAttention && args.kind(i).window == 0 ? "full_attention" : other);
  }
  return types;
}

void write_rope(const DecoderArgs& args, nlohmann::ordered_json& config) {
  const auto with_rope = std::ranges::find_if(args.kinds, [](const LayerKind& kind) { return kind.rope.has_value(); });
  if (with_rope == args.kinds.end()) {
    return;
  }
  const ops::RopeOptions& rope = *with_rope->rope;
  config["rope_theta"] = rope.theta;
  config["rope_scaling"] = write_rope_scaling(rope);
  if (rope.rotated > 0) {
    config["partial_rotary_factor"] = static_cast<double>(rope.rotated) / static_cast<double>(args.head_dim);
  }
  if (const auto* scaling = std::get_if<ops::FactorScaling>(&rope.scaling)) {
    config["original_max_position_embeddings"] = scaling->original_max_position;
  }
}

void write_two_ropes(const DecoderArgs& args, nlohmann::ordered_json& config, const char* windowed_theta) {
  for (const LayerKind& kind : args.kinds) {
    const ops::RopeOptions rope = kind.rope.value_or(ops::RopeOptions());
    if (kind.window == 0) {
      config["rope_theta"] = rope.theta;
      config["rope_scaling"] = write_rope_scaling(rope);
    } else if (windowed_theta != nullptr) {
      config[windowed_theta] = rope.theta;
    }
    config["rope_parameters"][kind.window > 0 ? "sliding_attention" : "full_attention"] = write_rope_parameters(rope);
  }
}

// As in transformers, the load-balancing loss is on only with output_router_logits.
MoeArgs read_experts(ConfigKeys& keys, const MoeArgs& defaults) {
  const auto coefficient = keys.find("router_aux_loss_coef");
  if (coefficient && coefficient->number() < 0) {
    coefficient->refuse("expected 0 or more");
  }
  const double balance = coefficient ? coefficient->number() : defaults.balance_coefficient;
  return {.experts = keys.count("num_experts", keys.count("num_local_experts", defaults.experts)),
          .top_k = keys.count("num_experts_per_tok", defaults.top_k),
          .normalize = defaults.normalize || keys.boolean("norm_topk_prob", false),
          .balance_coefficient = keys.boolean("output_router_logits", false) ? balance : 0};
}

void write_experts(const DecoderArgs& args, const char* count, nlohmann::ordered_json& config) {
  config[count] = args.moe.experts;
  config["num_experts_per_tok"] = args.moe.top_k;
  if (const std::int64_t window = args.kinds.front().window; window > 0) {
    config["sliding_window"] = window;
  }
}

}  // namespace rhea
