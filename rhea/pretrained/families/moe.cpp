// Mixtures of experts with a softmax router and no shared expert: Mixtral, Qwen3-MoE and OLMoE.
#include "rhea/pretrained/families/families.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

// As in transformers, the load-balancing loss is on only with output_router_logits.
MoeArgs read_experts(ConfigKeys& keys, const MoeArgs& defaults) {
  const auto coefficient = keys.find("router_aux_loss_coef");
  if (coefficient && coefficient->number() < 0) {
    coefficient->refuse("expected 0 or more");
  }
  const double balance = coefficient ? coefficient->number() : defaults.balance_coefficient;
  return {.experts = keys.count("num_experts", keys.count("num_local_experts", defaults.experts)),
          .top_k = keys.count("num_experts_per_tok", defaults.top_k),
          .normalize = defaults.normalize || keys.boolean("norm_topk_prob", false),
          .balance_coefficient = keys.boolean("output_router_logits", false) ? balance : 0};
}

}  // namespace

void read_mixtral(DecoderConfig& config) {
  if (const auto noise = config.keys.find("router_jitter_noise"); noise && noise->number() != 0) {
    noise->refuse("{} is not supported, only 0", noise->number());
  }
  config.args.moe = read_experts(config.keys, {.experts = 8, .top_k = 2, .normalize = true, .balance_coefficient = 0.001});
  config.args.kinds = {{.window = config.window(0), .rope = config.rope()}};
}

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

void read_olmoe(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.qk_norm = QkNorm::kWhole;
  config.args.moe = read_experts(config.keys, {.experts = 64, .top_k = 8, .balance_coefficient = 0.01});
  config.args.kinds = {{.rope = config.rope()}};
}

void write_moe(const DecoderArgs& args, nlohmann::ordered_json& config) {
  const DecoderFamily family = decoder_family(args);
  config[family == DecoderFamily::kMixtral ? "num_local_experts" : "num_experts"] = args.moe.experts;
  config["num_experts_per_tok"] = args.moe.top_k;
  if (const std::int64_t window = args.kinds.front().window; window > 0) {
    config["sliding_window"] = window;
  }
  if (family == DecoderFamily::kMixtral) {
    write_model_type("mixtral", "Mixtral", config);
    return;
  }
  config["norm_topk_prob"] = args.moe.normalize;
  config["attention_bias"] = args.qkv_bias;
  if (family == DecoderFamily::kOlmoe) {
    write_model_type("olmoe", "Olmoe", config);
    return;
  }
  write_model_type("qwen3_moe", "Qwen3Moe", config);
  config["moe_intermediate_size"] = args.hidden_dim;
  config["use_sliding_window"] = args.kinds.front().window > 0;
}

}  // namespace rhea
