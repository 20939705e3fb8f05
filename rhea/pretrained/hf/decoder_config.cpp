#include "rhea/pretrained/hf/decoder_config.h"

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

RopeDefaults DecoderConfig::rope_defaults(double theta) {
  return {.theta = theta,
          .rotated_part = keys.positive("partial_rotary_factor", defaults_.rotated_part),
          .head_dim = args.head_dim,
          .max_positions = args.max_seq_len,
          .original_max_positions = keys.count("original_max_position_embeddings", defaults_.original_positions),
          .other_keys = other_rope_keys};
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
  kinds.refuse_others();
  return read_rope(has_window ? near : far, rope_defaults(theta));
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

}  // namespace rhea
