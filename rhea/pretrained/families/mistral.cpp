// Mistral, with a sliding window in all layers or none, and Ministral 8B, with one in some. Both are Llamas to llama.cpp.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

constexpr DecoderDefaults kMistralDefaults = {
    .vocab_size = 32000, .dim = 4096, .hidden_dim = 14336, .layers = 32, .heads = 32, .kv_heads = 8, .positions = 131072};

void read_mistral(DecoderConfig& config) {
  config.expect_no_bias();
  const std::int64_t window = config.window(4096);
  const std::vector<bool> windowed = config.windowed_layers([](std::int64_t) { return true; });  // Ministral 8B lists them
  set_layer_kinds(config.args, [&, rope = config.rope()](std::size_t i) { return LayerKind{windowed[i] ? window : 0, rope}; });
}

void write_mistral(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_window(args, config);
  write_rope(args, config);
}

void write_ministral(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_window(args, config);
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  write_rope(args, config);
}

bool is_mistral_file(GgufKeys& keys) {
  return keys.architecture() == "llama" && has_gguf_window(keys);
}

bool has_window_in_some_layers(const DecoderArgs& args) {
  return largest_window(args) > 0 && std::ranges::any_of(args.kinds, [](const LayerKind& kind) { return kind.window == 0; });
}

}  // namespace

Family mistral_family() {
  return {.model_type = "mistral",
          .hf = {.class_name = "MistralForCausalLM",
                 .read = decoder_from_config(read_mistral, kMistralDefaults),
                 .write = decoder_to_config(write_mistral)},
          .gguf = {.architecture = "llama",
                   .read = decoder_from_gguf(read_gguf_llama),
                   .write = decoder_to_gguf(),
                   .rope_layout = ops::RopeLayout::kNeighbours,
                   .claims = is_mistral_file},
          .matches = decoder_with([](const DecoderArgs& args) { return largest_window(args) > 0; })};
}

Family ministral_family() {
  Family family = mistral_family();
  family.model_type = "ministral";
  family.hf.class_name = "MinistralForCausalLM";
  family.hf.write = decoder_to_config(write_ministral);
  family.gguf.read = nullptr;
  family.matches = decoder_with(has_window_in_some_layers);
  return family;
}

}  // namespace rhea
