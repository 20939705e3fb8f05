// DecoderArgs and Gpt2Args -> config.json. Keys are those of transformers 4, which 5 reads as well; where 4 has none, both are
// written.
#include "rhea/core/error.h"
#include "rhea/pretrained/families/families.h"
#include "rhea/pretrained/hf/config_json.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

using Json = nlohmann::ordered_json;

struct ModelClass {
  const char *model_type, *architecture;
};

std::int64_t window_size(const DecoderArgs& args) {
  return std::ranges::max(args.kinds, {}, &LayerKind::window).window;
}

// The published family that computes what these arguments say, if any does.
ModelClass family_of(const DecoderArgs& args) {
  const bool has_window = window_size(args) > 0;
  const auto& rope = args.kinds.front().rope;
  if (published_norm_offset(args) != 0) {
    return {"gemma3_text", "Gemma3ForCausalLM"};
  }
  if (args.norm_after) {
    return has_window ? ModelClass{"olmo3", "Olmo3ForCausalLM"} : ModelClass{"olmo2", "Olmo2ForCausalLM"};
  }
  if (args.qk_norm != QkNorm::kNone) {
    return {"qwen3", "Qwen3ForCausalLM"};
  }
  if (rope && (rope->rotated != 0 || std::holds_alternative<ops::FactorScaling>(rope->scaling))) {
    return {"phi3", "Phi3ForCausalLM"};
  }
  if (std::ranges::any_of(args.kinds, [](const LayerKind& kind) { return !kind.rope; })) {
    return {"smollm3", "SmolLM3ForCausalLM"};
  }
  if (args.qkv_bias && !args.attention_out_bias) {
    return {"qwen2", "Qwen2ForCausalLM"};
  }
  if (has_window && std::ranges::any_of(args.kinds, [](const LayerKind& kind) { return kind.window == 0; })) {
    return {"ministral", "MinistralForCausalLM"};
  }
  return has_window ? ModelClass{"mistral", "MistralForCausalLM"} : ModelClass{"llama", "LlamaForCausalLM"};
}

template <class Value>
Json for_each_layer(const DecoderArgs& args, const Value& value) {
  Json list = Json::array();
  for (std::int64_t i = 0; i < args.layers; ++i) {
    list.push_back(value(args.kind(i)));
  }
  return list;
}

void write_windows(const DecoderArgs& args, Json& config) {
  const std::int64_t window = window_size(args);
  config["sliding_window"] = window > 0 ? Json(window) : Json();
  const std::string type = config["model_type"];
  if (type == "mistral" || type == "phi3") {
    return;
  }
  if (type == "qwen2" || type == "qwen3" || type == "smollm3") {
    config["use_sliding_window"] = window > 0;
  }
  config["layer_types"] =
      for_each_layer(args, [](const LayerKind& kind) { return kind.window > 0 ? "sliding_attention" : "full_attention"; });
}

// Layers with a window have other positions than those without one.
void write_two_ropes(const DecoderArgs& args, Json& config) {
  for (const LayerKind& kind : args.kinds) {
    if (kind.window == 0) {
      config["rope_theta"] = kind.rope->theta;
      config["rope_scaling"] = write_rope_scaling(*kind.rope);
    } else if (config["model_type"] == "gemma3_text") {
      config["rope_local_base_freq"] = kind.rope->theta;
    }
    config["rope_parameters"][kind.window > 0 ? "sliding_attention" : "full_attention"] = write_rope_parameters(*kind.rope);
  }
}

void write_rope(const DecoderArgs& args, Json& config) {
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

void write_what_differs(const DecoderArgs& args, Json& config) {
  const std::string type = config["model_type"];
  if (type != "mistral" && type != "ministral" && type != "qwen2" && type != "phi3") {
    config["attention_bias"] = args.qkv_bias;
  }
  if (type == "llama" || type == "smollm3") {
    config["mlp_bias"] = args.feed_forward_bias;
  }
  if (type == "smollm3") {
    config["no_rope_layers"] = for_each_layer(args, [](const LayerKind& kind) { return kind.rope ? 1 : 0; });
  }
  if (type == "gemma3_text") {
    const double scale = args.attention_scale;
    config["query_pre_attn_scalar"] = scale == 0 ? args.head_dim : std::llround(1 / (scale * scale));
  }
  if (type != "llama" && type != "olmo2") {
    write_windows(args, config);
  }
  if (type == "gemma3_text" || type == "olmo3") {
    write_two_ropes(args, config);
  } else {
    write_rope(args, config);
  }
}

void write_family(const DecoderArgs& args, Json& config) {
  switch (decoder_family(args)) {
    case DecoderFamily::kOther: write_what_differs(args, config); return;
    case DecoderFamily::kMinistral3: write_ministral3(args, config); return;
    case DecoderFamily::kQwen35: write_qwen3_5(args, config); return;
    case DecoderFamily::kGemma4: write_gemma4(args, config); return;
    case DecoderFamily::kGranite: write_granite(args, config); break;
    case DecoderFamily::kLfm2: write_lfm2(args, config); break;
    default: write_moe(args, config);
  }
  write_rope(args, config);
}

Json config_of(const DecoderArgs& args) {
  const ModelClass family = family_of(args);
  Json config = {{"architectures", Json::array({family.architecture})},
                 {"model_type", family.model_type},
                 {"vocab_size", args.vocab_size},
                 {"hidden_size", args.dim},
                 {"intermediate_size", args.hidden_dim},
                 {"num_hidden_layers", args.layers},
                 {"num_attention_heads", args.heads},
                 {"num_key_value_heads", args.kv_heads},
                 {"head_dim", args.head_dim},
                 {"max_position_embeddings", args.max_seq_len},
                 {"rms_norm_eps", args.norm_eps},
                 {"tie_word_embeddings", args.tied}};
  config[args.norm_before && args.norm_after ? "hidden_activation" : "hidden_act"] =
      args.gate == Gate::kSilu ? "silu" : "gelu_pytorch_tanh";
  write_family(args, config);
  return config;
}

Json config_of(const Gpt2Args& args) {
  return {{"architectures", Json::array({"GPT2LMHeadModel"})},
          {"model_type", "gpt2"},
          {"vocab_size", args.vocab_size},
          {"n_embd", args.dim},
          {"n_layer", args.layers},
          {"n_head", args.heads},
          {"n_positions", args.max_seq_len},
          {"layer_norm_epsilon", args.norm_eps},
          {"activation_function", "gelu_new"}};
}

// Without what a folder cannot say: the order of numbers inside heads is changed for it, and how weights began is of the past.
ModelArgs as_published(ModelArgs args) {
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    const DecoderArgs written = *decoder;
    set_layer_kinds(*decoder, [&](std::size_t i) { return written.kind(static_cast<std::int64_t>(i)); });
    decoder->rope_layout = ops::RopeLayout::kHalves;
    decoder->norm_offset = published_norm_offset(written);
    decoder->depth_init = DecoderArgs{}.depth_init;
    decoder->delta_net.tiled = false;
    decoder->moe.balance_coefficient = 0;
  }
  return args;
}

}  // namespace

double published_norm_offset(const DecoderArgs& args) {
  return args.norm_before && args.norm_after && !args.value_norm ? 1 : args.norm_offset;
}

std::string write_config(const ModelArgs& args, std::string_view dtype, const std::vector<std::int32_t>& end_tokens) {
  Json config = std::visit([](const auto& model) { return config_of(model); }, args);
  config["bos_token_id"] = config["pad_token_id"] = nullptr;
  config["eos_token_id"] = end_tokens.empty() ? Json() : end_tokens.size() == 1 ? Json(end_tokens.front()) : Json(end_tokens);
  config["torch_dtype"] = dtype;
  std::string text = config.dump(2) + "\n", copy = text;
  // Whoever reads it must get this very model.
  const std::string name = "config.json";
  JsonParser parser;
  if (read_config(parser.parse(name, copy)) != as_published(args)) {
    fail("transformers has no model that computes the same, so this one cannot be written as a Hugging Face folder");
  }
  return text;
}

}  // namespace rhea
