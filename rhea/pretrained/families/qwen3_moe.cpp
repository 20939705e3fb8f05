// Qwen3-MoE: Qwen3 with a mixture of experts in every layer.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kQwen3MoeDefaults = {
    .vocab_size = 151936, .dim = 2048, .hidden_dim = 6144, .layers = 24, .heads = 32, .kv_heads = 4, .positions = 32768};

void read_qwen3_moe(DecoderConfig& config) {
  config.read_attention_bias();
  config.keys.expect("decoder_sparse_step", "1");
  config.keys.expect("mlp_only_layers", "[]");
  config.keys.expect("qkv_bias", "false");
  config.keys.expect("use_qk_norm", "true");
  config.keys.expect("shared_expert_intermediate_size", "0");
  config.args.qk_norm = QkNorm::kEachHead;
  config.args.hidden_dim = config.keys.count("moe_intermediate_size", 768);
  config.args.moe = read_experts(config.keys, {.experts = 128, .top_k = 8, .balance_coefficient = 0.001});
  const std::int64_t window = config.window(4096);
  config.args.kinds = {{.window = config.keys.boolean("use_sliding_window", false) ? window : 0, .rope = config.rope()}};
}

void write_qwen3_moe(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_experts(args, "num_experts", config);
  config["norm_topk_prob"] = args.moe.normalize;
  config["attention_bias"] = args.qkv_bias;
  config["moe_intermediate_size"] = args.hidden_dim;
  config["use_sliding_window"] = args.kinds.front().window > 0;
  write_rope(args, config);
}

void read_gguf_qwen3moe(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = QkNorm::kEachHead;
  read_gguf_experts(keys, args, /*normalize=*/true);
}

}  // namespace

Family qwen3_moe_family() {
  return {
      .model_type = "qwen3_moe",
      .hf = {.class_name = "Qwen3MoeForCausalLM",
             .read = decoder_from_config(read_qwen3_moe, kQwen3MoeDefaults),
             .write = decoder_to_config(write_qwen3_moe)},
      .gguf = {.architecture = "qwen3moe", .read = decoder_from_gguf(read_gguf_qwen3moe), .write = decoder_to_gguf(add_experts)},
      .matches = decoder_with([](const DecoderArgs& args) {
        return args.moe.experts > 0 && args.qk_norm == QkNorm::kEachHead && args.moe.hidden_dim == 0;
      })};
}

}  // namespace rhea
