#include "rhea/pretrained/families/families.h"
#include "rhea/pretrained/gguf/gguf_families.h"

#include <cmath>

namespace rhea {
namespace {

// Accepts the image and audio encoders that Ollama keeps in the same file.
void ignore_encoders(GgufKeys& keys) {
  for (const char* prefix : {"vision", "audio.", "mm.", "image_token", "spatial_merge_size"}) {
    keys.ignore(prefix);
  }
}

std::vector<bool> layer_flags(const GgufValue& listed, std::int64_t layers) {
  std::vector<bool> flags = listed.booleans();
  if (std::ssize(flags) != layers) {
    listed.refuse("expected one for each of the {} layers, found {}", layers, flags.size());
  }
  return flags;
}

}  // namespace

void read_gguf_granite(GgufKeys& keys, DecoderArgs& args) {
  args.rope_layout = ops::RopeLayout::kNeighbours;
  args.attention_scale = keys.positive("attention.scale", 0);
  args.embedding_scale = keys.positive("embedding_scale", 1);
  args.residual_scale = keys.positive("residual_scale", 1);
  args.logits_divisor = keys.positive("logit_scale", 1);
  if (static_cast<float>(args.attention_scale) == static_cast<float>(1 / std::sqrt(static_cast<double>(args.head_dim)))) {
    args.attention_scale = 0;
  }
  // llama.cpp uses this key to switch off RoPE.
  if (const GgufValue* has_rope = keys.find("rope.scaling.finetuned"); has_rope != nullptr && !has_rope->boolean()) {
    has_rope->refuse("Granite models without RoPE are not supported");
  }
  keys.ignore("ssm.");  // the dense Granite 4 has the hybrid's settings
  keys.ignore("expert_shared_feed_forward_length");
}

void read_gguf_mistral3(GgufKeys& keys, DecoderArgs& args) {
  ignore_encoders(keys);
  args.rope_layout = ops::RopeLayout::kNeighbours;
  if (const double beta = keys.positive("attention.temperature_scale", keys.positive("rope.scaling_beta", 0)); beta > 0) {
    args.query_temperature = {.beta = beta, .period = keys.count("rope.scaling.original_context_length")};
  }
  keys.expect("rope.scaling.mscale", 1);
  const double multiplier = keys.positive("rope.scaling.yarn_log_multiplier", keys.positive("rope.scaling.mscale_all_dim", 0));
  ops::RopeOptions rope = first_rope(args);
  if (const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling)) {
    rope.magnitude /= 1 + 0.1 * multiplier * std::log(yarn->factor);
  }
  args.kinds[0].rope = rope;
}

void read_gguf_lfm2(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = QkNorm::kEachHead;
  args.conv_taps = keys.count("shortconv.l_cache");
  const std::vector<std::int64_t> kv_heads = keys.per_layer("attention.head_count_kv", args.layers);
  const LayerKind attention = args.kinds[0], conv{.rope = std::nullopt, .mixer = Mixer::kShortConv};
  set_layer_kinds(args, [&](std::size_t i) { return kv_heads[i] == 0 ? conv : attention; });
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
  for (const char* prefix : {"rope.dimension_sections", "rope.mrope_", "mrope_sections"}) {
    keys.ignore(prefix);
  }
  const GgufValue* listed = keys.find("attention.recurrent_layers");
  const std::vector<bool> is_listed = listed == nullptr ? std::vector<bool>() : layer_flags(*listed, args.layers);
  const auto interval = static_cast<std::size_t>(keys.count("full_attention_interval", 4));
  // The last blocks may be for multi-token prediction, which generation does not need.
  if (const std::int64_t extra = keys.count("nextn_predict_layers", 0, 0); extra < args.layers) {
    args.layers -= extra;
  } else {
    keys.required("nextn_predict_layers").refuse("expected fewer than the {} blocks", args.layers);
  }
  const LayerKind attention = args.kinds[0], linear{.rope = std::nullopt, .mixer = Mixer::kDeltaNet};
  set_layer_kinds(
      args, [&](std::size_t i) { return (listed != nullptr ? is_listed[i] : (i + 1) % interval != 0) ? linear : attention; });
}

// The common keys describe the layers without a window, and DecoderArgs the first layer.
void read_gguf_gemma4(GgufKeys& keys, DecoderArgs& args) {
  ignore_encoders(keys);
  set_gemma4_constants(args);
  args.logit_softcap = keys.positive("final_logit_softcapping", 0);
  args.per_layer_dim = keys.count("embedding_length_per_layer_input", 0, 0);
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

void read_gguf_experts(GgufKeys& keys, DecoderArgs& args, bool normalize) {
  args.moe = {.experts = keys.count("expert_count"), .top_k = keys.count("expert_used_count"), .normalize = normalize};
  args.hidden_dim = keys.count("expert_feed_forward_length", args.hidden_dim);
}

void read_gguf_qwen3moe(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = QkNorm::kEachHead;
  read_gguf_experts(keys, args, /*normalize=*/true);
}

void read_gguf_olmoe(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = QkNorm::kWhole;
  read_gguf_experts(keys, args, /*normalize=*/false);
}

}  // namespace rhea
