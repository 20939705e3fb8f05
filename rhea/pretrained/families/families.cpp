#include "rhea/pretrained/families/families.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <string>

namespace rhea {

DecoderFamily decoder_family(const DecoderArgs& args) {
  if (args.moe.experts > 0) {
    if (args.qk_norm == QkNorm::kNone) {
      return DecoderFamily::kMixtral;
    }
    return args.qk_norm == QkNorm::kWhole ? DecoderFamily::kOlmoe : DecoderFamily::kQwen3Moe;
  }
  if (args.attention_gate) {
    return DecoderFamily::kQwen35;
  }
  if (args.conv_taps > 0) {
    return DecoderFamily::kLfm2;
  }
  if (args.value_norm) {
    return DecoderFamily::kGemma4;
  }
  if (args.query_temperature.period > 0) {
    return DecoderFamily::kMinistral3;
  }
  const bool is_scaled =
      args.residual_scale != 1 || args.logits_divisor != 1 || args.embedding_scale != 1 || args.attention_scale != 0;
  return is_scaled && !args.norm_after ? DecoderFamily::kGranite : DecoderFamily::kOther;
}

void write_model_type(const char* model_type, const char* class_prefix, nlohmann::ordered_json& config) {
  config["architectures"] = nlohmann::ordered_json::array({std::string(class_prefix) + "ForCausalLM"});
  config["model_type"] = model_type;
}

ops::RopeOptions first_rope(const DecoderArgs& args) {
  for (const LayerKind& kind : args.kinds) {
    if (kind.rope) {
      return *kind.rope;
    }
  }
  return {};
}

nlohmann::ordered_json write_layer_types(const DecoderArgs& args, const char* other) {
  auto types = nlohmann::ordered_json::array();
  for (std::int64_t i = 0; i < args.layers; ++i) {
    types.push_back(args.kind(i).mixer == Mixer::kAttention && args.kind(i).window == 0 ? "full_attention" : other);
  }
  return types;
}

}  // namespace rhea
