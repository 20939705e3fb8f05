#include "rhea/pretrained/gguf/gguf_decoder.h"

#include "rhea/pretrained/gguf/gguf_rope.h"
#include "rhea/vision/encoder_weights.h"

#include <algorithm>
#include <utility>

namespace rhea {
namespace {

// Returns the size in the first layer that has one.
std::int64_t first_size(GgufKeys& keys, std::string_view name, std::int64_t layers) {
  const std::vector<std::int64_t> sizes = keys.per_layer(name, layers);
  return *std::ranges::find_if(sizes, [](std::int64_t size) { return size > 0; });
}

// What all decoders have.
DecoderArgs read_decoder(GgufKeys& keys, const GgufDecoderOptions& options) {
  const auto& tensors = keys.file().tensors();
  const GgufSizes sizes = read_sizes(keys);
  DecoderArgs args;
  args.vocab_size = sizes.vocab_size;
  args.dim = sizes.dim;
  args.layers = sizes.layers;
  args.heads = sizes.heads;
  args.max_seq_len = sizes.max_seq_len;
  if (options.has_sizes_per_layer) {
    args.kv_heads = first_size(keys, "attention.head_count_kv", args.layers);
    const bool has_only_experts =
        keys.find("feed_forward_length") == nullptr && keys.find("expert_feed_forward_length") != nullptr;
    args.hidden_dim = first_size(keys, has_only_experts ? "expert_feed_forward_length" : "feed_forward_length", args.layers);
  } else {
    args.kv_heads = keys.count("attention.head_count_kv", args.heads);
    args.hidden_dim = keys.count("feed_forward_length");
  }
  args.head_dim = keys.count("attention.key_length", std::max<std::int64_t>(args.dim / args.heads, 1));
  args.norm_eps = keys.positive("attention.layer_norm_rms_epsilon", options.norm_eps);
  if (!options.has_latent_attention) {
    keys.expect("attention.value_length", static_cast<double>(args.head_dim));
  }
  args.tied = !tensors.contains("output.weight");
  args.qkv_bias = tensors.contains("blk.0.attn_q.bias") || tensors.contains("blk.0.attn_qkv.bias");
  args.attention_out_bias = tensors.contains("blk.0.attn_output.bias");
  args.feed_forward_bias = tensors.contains("blk.0.ffn_down.bias");
  return args;
}

// Which layers see the last `window` tokens only. The file lists them, or every n-th sees the whole text.
std::vector<bool> windowed_layers(GgufKeys& keys, std::int64_t layers, std::int64_t period) {
  constexpr const char* kPattern = "attention.sliding_window_pattern";
  if (const GgufValue* listed = keys.find(kPattern); listed != nullptr && listed->is_array()) {
    return layer_flags(*listed, layers);
  }
  const std::int64_t every = keys.count(kPattern, period);
  std::vector<bool> windowed;
  for (std::int64_t layer = 1; layer <= layers; ++layer) {
    windowed.push_back(layer % every != 0);
  }
  return windowed;
}

}  // namespace

GgufSettingsReader decoder_from_gguf(void (*read)(GgufKeys&, DecoderArgs&), const GgufDecoderOptions& options) {
  return [read, options](GgufKeys& keys) {
    DecoderArgs args = read_decoder(keys, options);
    args.kinds = {LayerKind{.rope = read_gguf_rope(keys, args.head_dim, args.max_seq_len)}};
    if (read != nullptr) {
      read(keys, args);
    }
    return args;
  };
}

GgufSettingsWriter decoder_to_gguf(void (*add)(const ArchitectureWriter&, const DecoderArgs&), bool has_two_ropes) {
  return [add, has_two_ropes](const ArchitectureWriter& out, const ModelArgs& model) {
    const DecoderArgs& args = decoder_args(model);
    add_decoder_settings(out, args, has_two_ropes);
    if (add != nullptr) {
      add(out, args);
    }
  };
}

bool has_gguf_window(GgufKeys& keys) {
  return keys.count("attention.sliding_window", 0, 0) > 0;
}

void read_gguf_window(GgufKeys& keys, DecoderArgs& args) {
  args.kinds[0].window = keys.count("attention.sliding_window", 0, 0);
}

void read_gguf_llama(GgufKeys& keys, DecoderArgs& args) {
  args.attention_scale = keys.positive("attention.scale", 0);
  read_gguf_window(keys, args);
}

void read_gguf_windows(GgufKeys& keys, DecoderArgs& args, std::int64_t period, const ops::RopeOptions& windowed_rope) {
  const std::int64_t window = keys.count("attention.sliding_window", 0, 0);
  const std::vector<bool> has_window = windowed_layers(keys, args.layers, period);
  if (window == 0) {
    return;
  }
  const LayerKind whole = args.kinds[0], windowed{.window = window, .rope = windowed_rope};
  set_layer_kinds(args, [&](std::size_t layer) { return has_window[layer] ? windowed : whole; });
}

void read_gguf_experts(GgufKeys& keys, DecoderArgs& args, bool normalize) {
  args.moe = {.experts = keys.count("expert_count"), .top_k = keys.count("expert_used_count"), .normalize = normalize};
  args.hidden_dim = keys.count("expert_feed_forward_length", args.hidden_dim);
}

void read_gguf_experts_beside_mlps(GgufKeys& keys, DecoderArgs& args) {
  const std::int64_t of_mlp = args.hidden_dim;
  read_gguf_experts(keys, args, /*normalize=*/true);
  args.moe.hidden_dim = std::exchange(args.hidden_dim, of_mlp);
}

void add_experts(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.count("expert_count", args.moe.experts);
  out.count("expert_used_count", args.moe.top_k);
  out.count("expert_feed_forward_length", args.expert_dim_of(args.kinds.front()));
}

void drop_prediction_blocks(GgufKeys& keys, DecoderArgs& args) {
  if (const std::int64_t extra = keys.count("nextn_predict_layers", 0, 0); extra < args.layers) {
    args.layers -= extra;
  } else {
    keys.required("nextn_predict_layers").refuse("expected fewer than the {} blocks", args.layers);
  }
}

void ignore_encoders(GgufKeys& keys) {
  for (const char* prefix : {"vision", "audio.", "mm.", "image_token", "spatial_merge_size"}) {
    keys.ignore(prefix);
  }
}

void ignore_rope_sections(GgufKeys& keys) {
  for (const char* prefix : {"rope.dimension_sections", "rope.mrope_", "mrope_sections"}) {
    keys.ignore(prefix);
  }
}

void add_rope_sections(const ArchitectureWriter& out, const RopeSections& usual) {
  const RopeSections sections = out.encoder != nullptr ? out.encoder->decoder_rope().value_or(usual) : usual;
  std::vector<std::int32_t> four(sections.begin(), sections.end());
  four.push_back(0);
  out.add("rope.dimension_sections", four);
}

std::vector<bool> layer_flags(const GgufValue& listed, std::int64_t layers) {
  std::vector<bool> flags = listed.booleans();
  if (std::ssize(flags) != layers) {
    listed.refuse("expected one for each of the {} layers, found {}", layers, flags.size());
  }
  return flags;
}

}  // namespace rhea
