// Dense Qwen2, Qwen2.5 and Qwen3. Qwen2 has biases on queries, keys and values; Qwen3 has QK-norm instead. On text,
// Qwen2.5-VL and Qwen3-VL compute the same.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"
#include "rhea/vision/encoder_weights.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kQwen2Defaults = {
    .vocab_size = 151936, .dim = 4096, .hidden_dim = 22016, .layers = 32, .heads = 32, .kv_heads = 32, .positions = 32768};
constexpr DecoderDefaults kQwen3Defaults = {.vocab_size = 151936,
                                            .dim = 4096,
                                            .hidden_dim = 22016,
                                            .layers = 32,
                                            .heads = 32,
                                            .kv_heads = 32,
                                            .head_dim = 128,
                                            .positions = 32768};

constexpr DecoderDefaults kQwen25VlDefaults = {.vocab_size = 152064,
                                               .dim = 8192,
                                               .hidden_dim = 29568,
                                               .layers = 80,
                                               .heads = 64,
                                               .kv_heads = 8,
                                               .positions = 32768,
                                               .norm_eps = 1e-5,
                                               .theta = 1e6};
constexpr DecoderDefaults kQwen3VlDefaults = {.vocab_size = 151936,
                                              .dim = 4096,
                                              .hidden_dim = 22016,
                                              .layers = 32,
                                              .heads = 32,
                                              .kv_heads = 32,
                                              .head_dim = 128,
                                              .positions = 128000,
                                              .theta = 5e5};

// "use_sliding_window" is false in all published sizes, whatever "sliding_window" says.
void read_qwen_kinds(DecoderConfig& config) {
  const std::int64_t size = config.window(4096), window = config.keys.boolean("use_sliding_window", false) ? size : 0;
  const std::int64_t first = config.keys.count("max_window_layers", 28, 0);
  const std::vector<bool> windowed = config.windowed_layers([&](std::int64_t i) { return i >= first; });
  set_layer_kinds(config.args, [&, rope = config.rope()](std::size_t i) { return LayerKind{windowed[i] ? window : 0, rope}; });
}

void read_qwen2(DecoderConfig& config) {
  config.args.qkv_bias = true;
  read_qwen_kinds(config);
}

void read_qwen3(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.qk_norm = QkNorm::kEachHead;
  read_qwen_kinds(config);
}

void write_qwen2(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_window(args, config);
  config["use_sliding_window"] = largest_window(args) > 0;
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  write_rope(args, config);
}

void write_qwen3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  write_qwen2(args, config);
}

void read_gguf_qwen3(GgufKeys& /*keys*/, DecoderArgs& args) {
  args.qk_norm = QkNorm::kEachHead;
}

void read_gguf_qwen3vl(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_qwen3(keys, args);
  ignore_encoders(keys);
  ignore_rope_sections(keys);
  keys.ignore("n_deepstack_layers");
}

void add_qwen3vl(const ArchitectureWriter& out, const DecoderArgs& args) {
  add_rope_sections(out, {args.head_dim / 2, 0, 0});
  out.count("n_deepstack_layers", out.encoder != nullptr ? std::ssize(out.encoder->deepstack_layers()) : 0);
}

// Without its encoder, it is written as the text model, since transformers has no class for the text part alone.
Family as_text_part(Family family, std::string_view text_type, ConfigReader read) {
  family.hf.write = [write = family.hf.write, type = family.model_type](const ModelArgs& args, nlohmann::ordered_json& config) {
    write(args, config);
    config["model_type"] = type;
  };
  family.model_type = text_type;
  family.hf.read = std::move(read);
  family.hf.is_unused = [](std::string_view name, const ModelArgs&) {
    return name.starts_with("visual.") || name.starts_with("model.visual.");
  };
  family.gguf.read = nullptr;
  family.matches = nullptr;
  return family;
}

}  // namespace

Family qwen2_family() {
  return {.model_type = "qwen2",
          .hf = {.class_name = "Qwen2ForCausalLM",
                 .read = decoder_from_config(read_qwen2, kQwen2Defaults),
                 .write = decoder_to_config(write_qwen2)},
          .gguf = {.architecture = "qwen2", .read = decoder_from_gguf(), .write = decoder_to_gguf()},
          .matches = decoder_with([](const DecoderArgs& args) { return args.qkv_bias && !args.attention_out_bias; })};
}

Family qwen3_family() {
  return {.model_type = "qwen3",
          .hf = {.class_name = "Qwen3ForCausalLM",
                 .read = decoder_from_config(read_qwen3, kQwen3Defaults),
                 .write = decoder_to_config(write_qwen3)},
          .gguf = {.architecture = "qwen3", .read = decoder_from_gguf(read_gguf_qwen3), .write = decoder_to_gguf()},
          .matches = decoder_with([](const DecoderArgs& args) { return args.qk_norm != QkNorm::kNone; })};
}

Family qwen2_5_vl_family() {
  Family family = as_text_part(qwen2_family(), "qwen2_5_vl_text", decoder_from_config(read_qwen2, kQwen25VlDefaults));
  family.hf.multimodal_type = "qwen2_5_vl";
  return family;
}

Family qwen3_vl_family() {
  Family family = as_text_part(qwen3_family(), "qwen3_vl_text", decoder_from_config(read_qwen3, kQwen3VlDefaults));
  family.hf.multimodal_type = "qwen3_vl";
  family.hf.has_image_encoder = true;
  family.gguf = {.architecture = "qwen3vl", .read = decoder_from_gguf(read_gguf_qwen3vl), .write = decoder_to_gguf(add_qwen3vl)};
  return family;
}

}  // namespace rhea
