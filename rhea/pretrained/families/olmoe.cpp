// OLMoE: a mixture of experts, with QK-norm over all heads.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kOlmoeDefaults = {
    .vocab_size = 50304, .dim = 2048, .hidden_dim = 2048, .layers = 16, .heads = 16, .positions = 4096, .norm_eps = 1e-5};

void read_olmoe(DecoderConfig& config) {
  config.read_attention_bias();
  config.keys.expect("clip_qkv", "null");
  config.args.qk_norm = QkNorm::kWhole;
  config.args.moe = read_experts(config.keys, {.experts = 64, .top_k = 8, .balance_coefficient = 0.01});
  config.args.kinds = {{.rope = config.rope()}};
}

void write_olmoe(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_experts(args, "num_experts", config);
  config["norm_topk_prob"] = args.moe.normalize;
  config["attention_bias"] = args.qkv_bias;
  write_rope(args, config);
}

void read_gguf_olmoe(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = QkNorm::kWhole;
  read_gguf_experts(keys, args, /*normalize=*/false);
}

}  // namespace

Family olmoe_family() {
  return {
      .model_type = "olmoe",
      .hf = {.class_name = "OlmoeForCausalLM",
             .read = decoder_from_config(read_olmoe, kOlmoeDefaults),
             .write = decoder_to_config(write_olmoe)},
      .gguf = {.architecture = "olmoe", .read = decoder_from_gguf(read_gguf_olmoe), .write = decoder_to_gguf(add_experts)},
      .matches = decoder_with([](const DecoderArgs& args) { return args.moe.experts > 0 && args.qk_norm == QkNorm::kWhole; })};
}

}  // namespace rhea
