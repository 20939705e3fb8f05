// Gemma 3: norms before and after each block, and a sliding window with its own RoPE in most layers.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"
#include "rhea/tokenizers/gguf/missing_metadata.h"

#include <nlohmann/json.hpp>

#include <cmath>

namespace rhea {
namespace {

constexpr DecoderDefaults kGemma3Defaults = {.vocab_size = 262208,
                                             .dim = 2304,
                                             .hidden_dim = 9216,
                                             .layers = 26,
                                             .heads = 8,
                                             .kv_heads = 4,
                                             .head_dim = 256,
                                             .positions = 131072,
                                             .theta = 1e6,
                                             .tied = true};

void set_gemma3_constants(DecoderArgs& args) {
  args.norm_offset = 1;
  args.norm_after = true;
  args.qk_norm = QkNorm::kEachHead;
  args.gate = Gate::kGeluTanh;
  args.embedding_scale = std::sqrt(static_cast<double>(args.dim));
}

void read_gemma3(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  config.read_attention_bias();
  config.keys.expect("use_bidirectional_attention", "false");
  config.keys.expect("attn_logit_softcapping", "null");
  config.keys.expect("final_logit_softcapping", "null");
  set_gemma3_constants(args);
  const std::int64_t scale = config.keys.count("query_pre_attn_scalar", 256);
  args.attention_scale = scale == args.head_dim ? 0 : 1 / std::sqrt(static_cast<double>(scale));

  const std::int64_t pattern = config.keys.count("sliding_window_pattern", 6), window = config.window(4096);
  const std::vector<bool> windowed = config.windowed_layers([&](std::int64_t i) { return (i + 1) % pattern != 0; });
  const ops::RopeOptions near = config.rope(true, config.keys.positive("rope_local_base_freq", 10000));
  const ops::RopeOptions far = config.rope(false, config.theta());
  set_layer_kinds(config.args, [&](std::size_t i) { return windowed[i] ? LayerKind{window, near} : LayerKind{0, far}; });
}

void write_gemma3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config.erase("hidden_act");
  config["hidden_activation"] = activation_name(args);
  config["attention_bias"] = args.qkv_bias;
  const double scale = args.attention_scale;
  config["query_pre_attn_scalar"] = scale == 0 ? args.head_dim : std::llround(1 / (scale * scale));
  write_window(args, config);
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  write_two_ropes(args, config, "rope_local_base_freq");
}

// Supplies the RoPE settings that Ollama hard-codes: the base, and the linear factor of the 4B, 12B and 27B.
void complete_ollama_gemma3(GgufKeys& keys, DecoderArgs& args) {
  keys.ignore("vision.");
  keys.ignore("mm.");
  // Ollama's Gemma 3 1B names Gemma 2's soft cap, which the model does not have and Ollama does not apply.
  constexpr std::int64_t kLayersOf1b = 26;
  if (args.layers == kLayersOf1b) {
    keys.ignore("final_logit_softcapping");
  }
  ops::RopeOptions& rope = *args.kinds[0].rope;
  rope.theta = keys.positive("rope.freq_base", keys.positive("rope.global.freq_base", 1e6));
  const bool is_scaled = args.max_seq_len >= 131072 || args.layers == 34 || args.layers == 48 || args.layers == 62;
  if (is_scaled && rope.scaling == ops::RopeScaling{}) {
    rope.scaling = ops::LinearScaling{8};
  }
}

void read_gguf_gemma3(GgufKeys& keys, DecoderArgs& args) {
  constexpr std::int64_t kLayersOf27b = 62;  // it divides by another number than its head size, as llama.cpp has it
  set_gemma3_constants(args);
  args.attention_scale = args.layers == kLayersOf27b ? std::pow(static_cast<double>(args.dim / args.heads), -0.5) : 0;
  if (is_ollama_gemma3(keys.file())) {
    complete_ollama_gemma3(keys, args);
  }
  ops::RopeOptions rope = first_rope(args);
  rope.theta = keys.positive("rope.freq_base_swa", keys.positive("rope.local.freq_base", 10000.0));
  rope.scaling = {};
  read_gguf_windows(keys, args, 6, rope);
}

bool is_like_gemma3(const DecoderArgs& args) {
  return (args.norm_before && args.norm_after) || args.norm_offset != 0;
}

}  // namespace

Family gemma3_family() {
  return {.model_type = "gemma3_text",
          .hf = {.class_name = "Gemma3ForCausalLM",
                 .read = decoder_from_config(read_gemma3, kGemma3Defaults),
                 .write = decoder_to_config(write_gemma3),
                 .names = hf_decoder_names({{"ffn_norm", "pre_feedforward_layernorm"}}),
                 .multimodal_type = "gemma3",
                 .norm_offset = 1},
          .gguf = {.architecture = "gemma3",
                   .read = decoder_from_gguf(read_gguf_gemma3, {.norm_eps = 1e-6}),  // Ollama's files leave it out
                   .write = decoder_to_gguf(nullptr, /*has_two_ropes=*/true)},
          .matches = decoder_with(is_like_gemma3)};
}

}  // namespace rhea
