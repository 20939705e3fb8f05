// DeepSeek-V2 and V3, and GLM-4.7-Flash: latent attention, and experts beside a shared one after some dense layers. V2's router
// has a softmax. V3's has a sigmoid and a bias for the choice, and GLM computes what V3 does. llama.cpp calls them all deepseek2.
// Kimi K2 is V3 in other sizes. GLM-4.5 has V3's experts and ordinary attention.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

using Json = nlohmann::ordered_json;

constexpr double kNormalizeEps = 1e-20;
constexpr std::int64_t kGgufSoftmax = 1;
constexpr std::int64_t kGgufSigmoid = 2;

constexpr DecoderDefaults kV2Defaults = {
    .vocab_size = 102400, .dim = 4096, .hidden_dim = 11008, .layers = 32, .heads = 32, .positions = 2048};
constexpr DecoderDefaults kV3Defaults = {
    .vocab_size = 129280, .dim = 7168, .hidden_dim = 18432, .layers = 61, .heads = 128, .kv_heads = 128, .positions = 4096};
constexpr DecoderDefaults kGlmDefaults = {.vocab_size = 154880,
                                          .dim = 2048,
                                          .hidden_dim = 10240,
                                          .layers = 47,
                                          .heads = 20,
                                          .kv_heads = 20,
                                          .positions = 202752,
                                          .norm_eps = 1e-5};

constexpr DecoderDefaults kGlm45Defaults = {.vocab_size = 151552,
                                            .dim = 4096,
                                            .hidden_dim = 10944,
                                            .layers = 46,
                                            .heads = 96,
                                            .kv_heads = 8,
                                            .positions = 131072,
                                            .norm_eps = 1e-5,
                                            .rotated_part = 0.5};

struct DeepseekDefaults {
  std::int64_t query_rank = 1536;
  std::int64_t plain_dim = 128;
  std::int64_t value_dim = 128;
  std::int64_t experts = 64;
  std::int64_t top_k = 0;
  std::int64_t expert_dim = 0;
  std::int64_t shared_experts = 1;
  double scale = 1;
  ExpertGroups groups = {};
};

ExpertGroups effective_groups(const ExpertGroups& groups) {
  return groups.chosen == groups.count ? ExpertGroups() : groups;
}

void read_latent_attention(DecoderConfig& config, const DeepseekDefaults& defaults) {
  ConfigKeys& keys = config.keys;
  DecoderArgs& args = config.args;
  config.expect_no_bias();
  keys.expect("rope_interleave", "true");
  args.latent = {.kv_rank = keys.count("kv_lora_rank", 512),
                 .query_rank = keys.is_null("q_lora_rank") ? 0 : keys.count("q_lora_rank", defaults.query_rank),
                 .value_dim = keys.count("v_head_dim", defaults.value_dim)};
  args.head_dim = keys.count("qk_rope_head_dim", 64);
  config.allows_partial_rope = true;
  ops::RopeOptions rope = config.rope();
  if (rope.rotated > 0) {
    keys.required("model_type").refuse("partial_rotary_factor must be 1: qk_rope_head_dim says what is rotated");
  }
  rope.rotated = args.head_dim;
  args.head_dim += keys.count("qk_nope_head_dim", defaults.plain_dim);
  args.kinds = {{.rope = rope}};
  if (std::holds_alternative<ops::YarnScaling>(rope.scaling)) {
    const auto older = keys.find("rope_scaling");
    args.latent.mscale_all_dim = ConfigKeys(older ? *older : keys.required("rope_parameters")).positive("mscale_all_dim", 0);
  }
}

// transformers has no load-balancing loss for these families, and does not predict several tokens.
void read_deepseek_experts(DecoderConfig& config, const DeepseekDefaults& defaults) {
  ConfigKeys& keys = config.keys;
  keys.expect("moe_layer_freq", "1");
  MoeArgs& moe = config.args.moe;
  moe = {.experts = keys.count("n_routed_experts", defaults.experts),
         .top_k = keys.count("num_experts_per_tok", defaults.top_k),
         .hidden_dim = keys.count("moe_intermediate_size", defaults.expert_dim),
         .scale = keys.positive("routed_scaling_factor", defaults.scale),
         .shared = SharedExpert::kPlain};
  moe.shared_dim = moe.hidden_dim * keys.count("n_shared_experts", defaults.shared_experts);
  moe.groups = effective_groups({.count = keys.count("n_group", defaults.groups.count),
                                 .chosen = keys.count("topk_group", defaults.groups.chosen),
                                 .ranked_by = defaults.groups.ranked_by});
}

void read_deepseek(DecoderConfig& config, const DeepseekDefaults& defaults) {
  read_latent_attention(config, defaults);
  read_deepseek_experts(config, defaults);
}

void read_v2(DecoderConfig& config) {
  ConfigKeys& keys = config.keys;
  read_deepseek(config, {.expert_dim = 1407, .shared_experts = 2, .groups = {.ranked_by = 1}});
  keys.expect("scoring_func", R"("softmax")");
  keys.expect("norm_topk_prob", "false");
  if (keys.string("topk_method", "greedy") == "greedy") {
    config.args.moe.groups = {};
  } else {
    keys.expect("topk_method", R"("group_limited_greedy")");
  }
  set_dense_layers(config.args, keys.count("first_k_dense_replace", 0, 0));
}

void read_sigmoid_router(DecoderConfig& config) {
  MoeArgs& moe = config.args.moe;
  config.keys.expect("scoring_func", R"("sigmoid")");
  config.keys.expect("topk_method", R"("noaux_tc")");
  moe.score = RouterScore::kSigmoid;
  moe.has_choice_bias = true;
  moe.normalize = config.keys.boolean("norm_topk_prob", true);
  moe.normalize_eps = kNormalizeEps;
}

void read_v3(DecoderConfig& config) {
  read_deepseek(config, {.experts = 256, .top_k = 8, .expert_dim = 2048, .scale = 2.5, .groups = {.count = 8, .chosen = 4}});
  read_sigmoid_router(config);
  set_dense_layers(config.args, config.keys.count("first_k_dense_replace", 3, 0));
}

std::int64_t read_glm_dense_layers(DecoderConfig& config) {
  const auto listed = config.keys.find("mlp_layer_types");
  if (!listed) {
    config.keys.expect("first_k_dense_replace", "1");  // transformers does not read it
    return 1;
  }
  std::int64_t dense = 0;
  std::int64_t layer = 0;
  for (const JsonView& type : listed->items()) {
    if (type.string() == "dense" && dense == layer) {
      ++dense;
    } else if (type.string() != "sparse") {
      type.refuse("expected dense layers, and then sparse ones");
    }
    ++layer;
  }
  return dense;
}

void read_glm(DecoderConfig& config) {
  read_deepseek(config, {.query_rank = 768, .plain_dim = 192, .value_dim = 256, .top_k = 4, .expert_dim = 1536, .scale = 1.8});
  read_sigmoid_router(config);
  set_dense_layers(config.args, read_glm_dense_layers(config));
}

void read_glm45(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  config.allows_partial_rope = true;
  args.qkv_bias = config.keys.boolean("attention_bias", false);
  args.qk_norm = config.keys.boolean("use_qk_norm", false) ? QkNorm::kEachHead : QkNorm::kNone;
  args.kinds = {{.rope = config.rope()}};
  read_deepseek_experts(config, {.experts = 128, .top_k = 8, .expert_dim = 1408});
  read_sigmoid_router(config);
  set_dense_layers(args, config.keys.count("first_k_dense_replace", 1, 0));
}

void write_latent_attention(const DecoderArgs& args, Json& config) {
  const ops::RopeOptions rope = first_rope(args);
  config.erase("head_dim");
  config["kv_lora_rank"] = args.latent.kv_rank;
  config["q_lora_rank"] = args.latent.query_rank > 0 ? Json(args.latent.query_rank) : Json();
  config["qk_rope_head_dim"] = rope.rotated;
  config["qk_nope_head_dim"] = args.head_dim - rope.rotated;
  config["v_head_dim"] = args.latent.value_dim;
  config["rope_theta"] = rope.theta;
  config["rope_scaling"] = write_rope_scaling(rope);
  if (args.latent.mscale_all_dim > 0) {
    config["rope_scaling"]["mscale_all_dim"] = args.latent.mscale_all_dim;
  }
  if (args.latent.mscale_all_dim > 0 && rope.magnitude == 1) {
    config["rope_scaling"]["mscale"] = args.latent.mscale_all_dim;
  }
}

void write_deepseek_experts(const DecoderArgs& args, Json& config) {
  const MoeArgs& moe = args.moe;
  write_experts(args, "n_routed_experts", config);
  config["moe_intermediate_size"] = moe.hidden_dim;
  config["n_shared_experts"] = moe.shared_dim / std::max<std::int64_t>(moe.hidden_dim, 1);
  config["routed_scaling_factor"] = moe.scale;
  config["norm_topk_prob"] = moe.normalize;
  config["n_group"] = moe.groups.count;
  config["topk_group"] = moe.groups.chosen;
  config["first_k_dense_replace"] = count_dense_layers(args);
  // transformers needs none of these, but vLLM and llama.cpp's converter would assume others.
  config["scoring_func"] = moe.score == RouterScore::kSigmoid ? "sigmoid" : "softmax";
  config["topk_method"] = "noaux_tc";
  config["moe_layer_freq"] = 1;
  config["num_nextn_predict_layers"] = 0;
}

void write_deepseek(const DecoderArgs& args, Json& config) {
  write_latent_attention(args, config);
  write_deepseek_experts(args, config);
}

void write_glm45(const DecoderArgs& args, Json& config) {
  config["attention_bias"] = args.qkv_bias;
  config["use_qk_norm"] = args.qk_norm != QkNorm::kNone;
  config["partial_rotary_factor"] = 1.0;  // unless write_rope() has another
  write_rope(args, config);
  write_deepseek_experts(args, config);
}

void write_v2(const DecoderArgs& args, Json& config) {
  write_deepseek(args, config);
  config["topk_method"] = args.moe.groups.count > 1 ? "group_limited_greedy" : "greedy";
}

void write_glm(const DecoderArgs& args, Json& config) {
  write_deepseek(args, config);
  for (std::int64_t layer = 0; layer < args.layers; ++layer) {
    config["mlp_layer_types"].push_back(args.kind(layer).is_dense ? "dense" : "sparse");
  }
}

TensorNames deepseek_expert_names() {
  return hf_decoder_names({
      {"moe.choice.bias", "mlp.gate.e_score_correction_bias"},
      {"moe.shared.w1", "mlp.shared_experts.gate_proj"},
      {"moe.shared.w2", "mlp.shared_experts.down_proj"},
      {"moe.shared.w3", "mlp.shared_experts.up_proj"},
  });
}

TensorNames deepseek_names() {
  TensorNames names = deepseek_expert_names();
  names.prepend({
      {"mla.wq", "self_attn.q_proj"},
      {"mla.wq_a", "self_attn.q_a_proj"},
      {"mla.q_norm", "self_attn.q_a_layernorm"},
      {"mla.wq_b", "self_attn.q_b_proj"},
      {"mla.wkv_a", "self_attn.kv_a_proj_with_mqa"},
      {"mla.kv_norm", "self_attn.kv_a_layernorm"},
      {"mla.wkv_b", "self_attn.kv_b_proj"},
  });
  return names;
}

bool has_gguf_choice_bias(const GgufKeys& keys) {
  const auto is_bias = [](const auto& tensor) { return tensor.first.ends_with(".exp_probs_b.bias"); };
  return std::ranges::any_of(keys.file().tensors(), is_bias);
}

// Older files have the sizes of the expanded heads, and newer ones those of the latent vector too.
void read_gguf_latent_attention(GgufKeys& keys, DecoderArgs& args) {
  args.latent = {.kv_rank = keys.count("attention.kv_lora_rank"),
                 .query_rank = keys.count("attention.q_lora_rank", 0, 0),
                 .value_dim = keys.count("attention.value_length_mla", keys.count("attention.value_length"))};
  args.head_dim = keys.count("attention.key_length_mla", args.head_dim);
  args.kv_heads = args.heads;
  ops::RopeOptions rope = first_rope(args);
  const double multiplier = keys.positive("rope.scaling.yarn_log_multiplier", 0);
  if (std::holds_alternative<ops::YarnScaling>(rope.scaling)) {
    constexpr double kDigits = 1e5;  // which survive the file's fp32
    args.latent.mscale_all_dim = multiplier > 0 ? std::round(10 * multiplier * kDigits) / kDigits : 1;
    rope.magnitude = multiplier > 0 ? 1 : rope.magnitude;
    keys.expect("rope.scaling.attn_factor", 1);
  }
  args.kinds = {{.rope = rope}};
}

void read_gguf_deepseek_experts(GgufKeys& keys, DecoderArgs& args) {
  drop_prediction_blocks(keys, args);
  read_gguf_experts_beside_mlps(keys, args);
  MoeArgs& moe = args.moe;
  moe.has_choice_bias = has_gguf_choice_bias(keys);
  keys.expect("expert_gating_func", moe.has_choice_bias ? kGgufSigmoid : kGgufSoftmax);
  moe.score = moe.has_choice_bias ? RouterScore::kSigmoid : RouterScore::kSoftmax;
  moe.normalize_eps = moe.has_choice_bias ? kNormalizeEps : 0;
  const GgufValue* normalize = keys.find("expert_weights_norm");
  moe.normalize = normalize != nullptr && normalize->boolean();
  moe.scale = keys.positive("expert_weights_scale", 1);
  moe.shared = SharedExpert::kPlain;
  moe.shared_dim = moe.hidden_dim * keys.count("expert_shared_count");
  moe.groups =
      effective_groups({.count = keys.count("expert_group_count", 1), .chosen = keys.count("expert_group_used_count", 1)});
  set_dense_layers(args, keys.count("leading_dense_block_count", 0, 0));
}

void read_gguf_deepseek2(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_latent_attention(keys, args);
  read_gguf_deepseek_experts(keys, args);
}

void read_gguf_glm4moe(GgufKeys& keys, DecoderArgs& args) {
  args.qk_norm = keys.file().tensors().contains("blk.0.attn_q_norm.weight") ? QkNorm::kEachHead : QkNorm::kNone;
  read_gguf_deepseek_experts(keys, args);
}

void add_deepseek_experts(const ArchitectureWriter& out, const DecoderArgs& args) {
  const MoeArgs& moe = args.moe;
  add_experts(out, args);
  out.count("expert_gating_func", moe.score == RouterScore::kSigmoid ? kGgufSigmoid : kGgufSoftmax);
  out.add("expert_weights_norm", moe.normalize);
  out.add("expert_weights_scale", moe.scale);
  out.count("expert_shared_count", moe.shared_dim / std::max<std::int64_t>(moe.hidden_dim, 1));
  out.count("expert_group_count", moe.groups.count);
  out.count("expert_group_used_count", moe.groups.chosen);
  out.count("leading_dense_block_count", count_dense_layers(args));
}

void add_deepseek2(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.count("attention.kv_lora_rank", args.latent.kv_rank);
  out.count("attention.q_lora_rank", args.latent.query_rank);
  out.count("attention.key_length_mla", args.head_dim);
  out.count("attention.value_length_mla", args.latent.value_dim);
  if (args.latent.mscale_all_dim > 0) {
    out.add("rope.scaling.yarn_log_multiplier", 0.1 * args.latent.mscale_all_dim);
  }
  add_deepseek_experts(out, args);
}

TensorNames gguf_deepseek_expert_names() {
  return gguf_decoder_names({
      {"moe.choice", "exp_probs_b"},
      {"moe.shared.w1", "ffn_gate_shexp"},
      {"moe.shared.w2", "ffn_down_shexp"},
      {"moe.shared.w3", "ffn_up_shexp"},
  });
}

TensorNames gguf_deepseek2_names() {
  TensorNames names = gguf_deepseek_expert_names();
  names.prepend({
      {"mla.wq", "attn_q"},
      {"mla.wq_a", "attn_q_a"},
      {"mla.q_norm", "attn_q_a_norm"},
      {"mla.wq_b", "attn_q_b"},
      {"mla.wkv_a", "attn_kv_a_mqa"},
      {"mla.kv_norm", "attn_kv_a_norm"},
      {"mla.wkv_b", "attn_kv_b"},
  });
  return names;
}

}  // namespace

Family deepseek_v2_family() {
  return {.model_type = "deepseek_v2",
          .hf = {.class_name = "DeepseekV2ForCausalLM",
                 .read = decoder_from_config(read_v2, kV2Defaults),
                 .write = decoder_to_config(write_v2),
                 .names = deepseek_names(),
                 .is_unused = is_after_last_layer},
          .gguf = {.architecture = "deepseek2",
                   .read = decoder_from_gguf(read_gguf_deepseek2, {.has_latent_attention = true}),
                   .write = decoder_to_gguf(add_deepseek2),
                   .names = gguf_deepseek2_names(),
                   .is_unused = is_after_last_layer},
          .matches = decoder_with([](const DecoderArgs& args) { return args.latent.kv_rank > 0; })};
}

Family deepseek_v3_family() {
  Family family = deepseek_v2_family();
  family.model_type = "deepseek_v3";
  family.hf.class_name = "DeepseekV3ForCausalLM";
  family.hf.read = decoder_from_config(read_v3, kV3Defaults);
  family.hf.write = decoder_to_config(write_deepseek);
  family.hf.other_type = "kimi_k2";
  family.gguf.claims = [](GgufKeys& keys) { return keys.architecture() == "deepseek2" && has_gguf_choice_bias(keys); };
  family.matches = decoder_with([](const DecoderArgs& args) { return args.latent.kv_rank > 0 && args.moe.has_choice_bias; });
  return family;
}

Family glm4_moe_lite_family() {
  Family family = deepseek_v3_family();
  family.model_type = "glm4_moe_lite";
  family.hf.class_name = "Glm4MoeLiteForCausalLM";
  family.hf.read = decoder_from_config(read_glm, kGlmDefaults);
  family.hf.write = decoder_to_config(write_glm);
  family.hf.other_type = {};
  family.gguf.read = nullptr;
  family.matches = nullptr;
  return family;
}

Family glm4_moe_family() {
  Family family = deepseek_v2_family();
  family.model_type = "glm4_moe";
  family.hf.class_name = "Glm4MoeForCausalLM";
  family.hf.read = decoder_from_config(read_glm45, kGlm45Defaults);
  family.hf.write = decoder_to_config(write_glm45);
  family.hf.names = deepseek_expert_names();
  family.gguf.architecture = "glm4moe";
  family.gguf.names = gguf_deepseek_expert_names();
  family.gguf.read = decoder_from_gguf(read_gguf_glm4moe);
  family.gguf.write = decoder_to_gguf(add_deepseek_experts);
  family.gguf.names.prepend({{"ffn_norm", "post_attention_norm"}});
  family.matches =
      decoder_with([](const DecoderArgs& args) { return args.moe.has_choice_bias && args.moe.shared == SharedExpert::kPlain; });
  return family;
}

}  // namespace rhea
