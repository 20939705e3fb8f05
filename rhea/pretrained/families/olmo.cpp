// OLMo 2, with norms after each block and over all heads, and OLMo 3, which adds sliding windows.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kOlmo2Defaults = {
    .vocab_size = 50304, .dim = 4096, .hidden_dim = 11008, .layers = 32, .heads = 32, .positions = 2048, .norm_eps = 1e-5};
constexpr DecoderDefaults kOlmo3Defaults = {.vocab_size = 50304,
                                            .dim = 4096,
                                            .hidden_dim = 11008,
                                            .layers = 32,
                                            .heads = 32,
                                            .positions = 2048,
                                            .norm_eps = 1e-5,
                                            .theta = 500000};

void set_olmo_norms(DecoderArgs& args) {
  args.norm_before = false;
  args.norm_after = true;
  args.qk_norm = QkNorm::kWhole;
}

void read_olmo2(DecoderConfig& config) {
  config.read_attention_bias();
  set_olmo_norms(config.args);
  config.args.kinds = {{.rope = config.rope()}};
}

void read_olmo3(DecoderConfig& config) {
  config.read_attention_bias();
  set_olmo_norms(config.args);
  const std::int64_t window = config.window(4096);
  const std::vector<bool> windowed = config.windowed_layers([](std::int64_t i) { return (i + 1) % 4 != 0; });
  const ops::RopeOptions near = config.rope(true, config.theta()), far = config.rope(false, config.theta());
  set_layer_kinds(config.args, [&](std::size_t i) { return windowed[i] ? LayerKind{window, near} : LayerKind{0, far}; });
}

void write_olmo2(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  write_rope(args, config);
}

void write_olmo3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  write_window(args, config);
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  write_two_ropes(args, config);
}

// OLMo 2, and OLMo 3: that one has windows, and scales only the positions of layers that see everything.
void read_gguf_olmo2(GgufKeys& keys, DecoderArgs& args) {
  set_olmo_norms(args);
  ops::RopeOptions rope = first_rope(args);
  rope.theta = keys.positive("rope.freq_base_swa", rope.theta);
  rope.scaling = {};
  rope.magnitude = 1;
  read_gguf_windows(keys, args, 4, rope);
}

// "olmo3" is Ollama's name for it.
bool is_olmo3_file(GgufKeys& keys) {
  return keys.architecture() == "olmo3" || (keys.architecture() == "olmo2" && has_gguf_window(keys));
}

// Ollama's attn_factor is YaRN's full magnitude, not a factor on top of it.
void read_gguf_olmo3(GgufKeys& keys, DecoderArgs& args) {
  if (keys.architecture() == "olmo3") {
    ops::RopeOptions& rope = *args.kinds[0].rope;
    rope.magnitude = keys.positive("rope.scaling.attn_factor", rope.magnitude);
  }
  read_gguf_olmo2(keys, args);
}

}  // namespace

Family olmo2_family() {
  return {.model_type = "olmo2",
          .hf = {.class_name = "Olmo2ForCausalLM",
                 .read = decoder_from_config(read_olmo2, kOlmo2Defaults),
                 .write = decoder_to_config(write_olmo2)},
          .gguf = {.architecture = "olmo2", .read = decoder_from_gguf(read_gguf_olmo2), .write = decoder_to_gguf()},
          .matches = decoder_with([](const DecoderArgs& args) { return args.norm_after; })};
}

Family olmo3_family() {
  return {.model_type = "olmo3",
          .hf = {.class_name = "Olmo3ForCausalLM",
                 .read = decoder_from_config(read_olmo3, kOlmo3Defaults),
                 .write = decoder_to_config(write_olmo3)},
          .gguf = {.architecture = "olmo2",
                   .read = decoder_from_gguf(read_gguf_olmo3),
                   .write = decoder_to_gguf(),
                   .claims = is_olmo3_file},
          .matches = decoder_with([](const DecoderArgs& args) { return args.norm_after && largest_window(args) > 0; })};
}

}  // namespace rhea
