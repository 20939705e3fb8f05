// SmolLM3: Llama without RoPE in every fourth layer.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

constexpr DecoderDefaults kSmolLm3Defaults = {.vocab_size = 128256,
                                              .dim = 2048,
                                              .hidden_dim = 11008,
                                              .layers = 36,
                                              .heads = 16,
                                              .kv_heads = 4,
                                              .positions = 32768,
                                              .theta = 2e6,
                                              .tied = true};

// Some layers do not know positions: those where "no_rope_layers" has a 0.
void read_smollm3(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.feed_forward_bias = config.keys.boolean("mlp_bias", false);
  const std::int64_t interval = config.keys.count("no_rope_layer_interval", 4, 0);
  const auto listed = config.keys.find("no_rope_layers");
  const std::vector<JsonView> flags = listed ? listed->items() : std::vector<JsonView>();
  if (listed && std::ssize(flags) < config.args.layers) {
    listed->refuse("expected one for each of the {} layers, found {}", config.args.layers, flags.size());
  }
  const auto has_rope = [&](std::int64_t i) {
    return listed ? flags[static_cast<std::size_t>(i)].integer(0, 1) == 1 : interval == 0 || (i + 1) % interval != 0;
  };
  const std::int64_t size = config.window(0), window = config.keys.boolean("use_sliding_window", false) ? size : 0;
  const std::vector<bool> windowed = config.windowed_layers([&](std::int64_t i) { return !has_rope(i); });
  const ops::RopeOptions rope = config.rope();
  set_layer_kinds(config.args, [&](std::size_t i) {
    return LayerKind{windowed[i] ? window : 0, has_rope(static_cast<std::int64_t>(i)) ? std::optional(rope) : std::nullopt};
  });
}

void write_smollm3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  config["mlp_bias"] = args.feed_forward_bias;
  for (std::int64_t i = 0; i < args.layers; ++i) {
    config["no_rope_layers"].push_back(args.kind(i).rope ? 1 : 0);
  }
  write_window(args, config);
  config["use_sliding_window"] = largest_window(args) > 0;
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  write_rope(args, config);
}

void read_gguf_smollm3(GgufKeys& /*keys*/, DecoderArgs& args) {
  const LayerKind rotated = args.kinds[0], plain{.rope = std::nullopt};
  set_layer_kinds(args, [&](std::size_t layer) { return (layer + 1) % 4 == 0 ? plain : rotated; });
}

bool has_layer_without_rope(const DecoderArgs& args) {
  return std::ranges::any_of(args.kinds, [](const LayerKind& kind) { return !kind.rope; });
}

}  // namespace

Family smollm3_family() {
  return {.model_type = "smollm3",
          .hf = {.class_name = "SmolLM3ForCausalLM",
                 .read = decoder_from_config(read_smollm3, kSmolLm3Defaults),
                 .write = decoder_to_config(write_smollm3)},
          .gguf = {.architecture = "smollm3",
                   .read = decoder_from_gguf(read_gguf_smollm3),
                   .write = decoder_to_gguf(),
                   .rope_layout = ops::RopeLayout::kNeighbours},
          .matches = decoder_with(has_layer_without_rope)};
}

}  // namespace rhea
