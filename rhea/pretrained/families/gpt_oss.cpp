// OpenAI's gpt-oss: attention sinks, a window in every other layer, and experts with biases and a clamped gate.
//
// Its YaRN blends between fractional pairs. GGUF has no key for that, and llama.cpp rounds them, for the published files too.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <cmath>

namespace rhea {
namespace {

constexpr DecoderDefaults kGptOssDefaults = {.vocab_size = 201088,
                                             .dim = 2880,
                                             .hidden_dim = 2880,
                                             .layers = 36,
                                             .heads = 64,
                                             .kv_heads = 8,
                                             .head_dim = 64,
                                             .positions = 131072,
                                             .norm_eps = 1e-5,
                                             .theta = 150000};

void set_gpt_oss_layers(DecoderArgs& args) {
  args.attention_sinks = true;
  args.gate = Gate::kClampedSilu;
  args.moe.has_biases = true;
}

ops::RopeOptions gpt_oss_rope(DecoderConfig& config) {
  ops::RopeOptions rope = config.rope();
  if (!config.keys.find("rope_scaling") && !config.keys.find("rope_parameters")) {
    rope.scaling = ops::YarnScaling{.factor = 32, .truncates = false};
    rope.magnitude = (0.1 * std::log(32.0)) + 1;
  }
  return rope;
}

void read_gpt_oss(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  ConfigKeys& keys = config.keys;
  keys.expect_number("swiglu_limit", 7);  // llama.cpp has both numbers built in
  keys.expect_number("swiglu_alpha", 1.702);
  args.qkv_bias = args.attention_out_bias = keys.boolean("attention_bias", true);
  args.moe = read_experts(keys, {.experts = 128, .top_k = 4, .normalize = true, .balance_coefficient = 0.001});
  set_gpt_oss_layers(args);
  const ops::RopeOptions rope = gpt_oss_rope(config);
  const std::int64_t window = config.window(128);
  const std::vector<bool> has_window = config.windowed_layers([](std::int64_t layer) { return layer % 2 == 0; });
  set_layer_kinds(args, [&](std::size_t layer) { return LayerKind{.window = has_window[layer] ? window : 0, .rope = rope}; });
}

void write_gpt_oss(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_experts(args, "num_local_experts", config);
  config["attention_bias"] = args.qkv_bias;
  config["layer_types"] = write_layer_types(args, "sliding_attention");
  if (largest_window(args) > 0) {
    write_window(args, config);
  }
  write_rope(args, config);
}

void read_gguf_gpt_oss(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_experts(keys, args, /*normalize=*/true);
  set_gpt_oss_layers(args);
  ops::RopeOptions rope = first_rope(args);
  if (auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling)) {
    yarn->truncates = false;
  }
  args.kinds = {{.rope = rope}};
  keys.required("attention.sliding_window");
  keys.expect("rope.freq_base_swa", rope.theta);
  read_gguf_windows(keys, args, /*period=*/2, rope);
}

}  // namespace

Family gpt_oss_family() {
  return {.model_type = "gpt_oss",
          .hf = {.class_name = "GptOssForCausalLM",
                 .read = decoder_from_config(read_gpt_oss, kGptOssDefaults),
                 .write = decoder_to_config(write_gpt_oss),
                 .names = hf_decoder_names({{"attention.sinks.weight", "self_attn.sinks"},
                                            {"moe.router", "mlp.router"},
                                            {"moe.gate", "mlp.router.weight"},
                                            {"moe.experts.w1.weight", "mlp.experts.gate_up_proj"},
                                            {"moe.experts.w2.weight", "mlp.experts.down_proj"},
                                            {"moe.experts.w3.weight", "mlp.experts.gate_up_proj"},
                                            {"moe.experts.w1.bias", "mlp.experts.gate_up_proj_bias"},
                                            {"moe.experts.w2.bias", "mlp.experts.down_proj_bias"},
                                            {"moe.experts.w3.bias", "mlp.experts.gate_up_proj_bias"}}),
                 .interleaves_experts = true},
          .gguf = {.architecture = "gpt-oss",
                   .read = decoder_from_gguf(read_gguf_gpt_oss),
                   .write = decoder_to_gguf(add_experts),
                   .names = gguf_decoder_names({{"attention.sinks", "attn_sinks"}, {"ffn_norm", "post_attention_norm"}}),
                   .has_4bit_experts = true},
          .matches = decoder_with([](const DecoderArgs& args) { return args.attention_sinks; })};
}

}  // namespace rhea
