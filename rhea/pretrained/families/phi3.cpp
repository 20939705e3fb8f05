// Phi-3 and Phi-4: Llama with fused matrices. The mini models have LongRoPE, and Phi-4 mini rotates only part of each head.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kPhi3Defaults = {.vocab_size = 32064,
                                           .dim = 3072,
                                           .hidden_dim = 8192,
                                           .layers = 32,
                                           .heads = 32,
                                           .positions = 4096,
                                           .norm_eps = 1e-5,
                                           .original_positions = 4096};

void read_phi3(DecoderConfig& config) {
  config.allows_partial_rope = true;
  config.expect_no_bias();
  config.args.kinds = {{.window = config.window(0), .rope = config.rope()}};
}

void write_phi3(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_window(args, config);
  write_rope(args, config);
}

TensorNames phi3_names() {
  return hf_decoder_names({
      {"attention.wq", "self_attn.qkv_proj"},
      {"attention.wk", "self_attn.qkv_proj"},
      {"attention.wv", "self_attn.qkv_proj"},
      {"feed_forward.w1", "mlp.gate_up_proj"},
      {"feed_forward.w3", "mlp.gate_up_proj"},
  });
}

std::vector<TensorName> fused_in_gguf_phi3() {
  return {
      {"attention.wq", "attn_qkv"}, {"attention.wk", "attn_qkv"}, {"attention.wv", "attn_qkv"}, {"feed_forward.w1", "ffn_up"}};
}

bool has_phi3_rope(const DecoderArgs& args) {
  const ops::RopeOptions rope = first_rope(args);
  return rope.rotated != 0 || std::holds_alternative<ops::FactorScaling>(rope.scaling);
}

}  // namespace

Family phi3_family() {
  return {.model_type = "phi3",
          .hf = {.class_name = "Phi3ForCausalLM",
                 .read = decoder_from_config(read_phi3, kPhi3Defaults),
                 .write = decoder_to_config(write_phi3),
                 .names = phi3_names()},
          .gguf = {.architecture = "phi3",
                   .read = decoder_from_gguf(read_gguf_window),
                   .write = decoder_to_gguf(),
                   .fused = fused_in_gguf_phi3(),
                   .has_long_rope = true},
          .matches = decoder_with(has_phi3_rope)};
}

}  // namespace rhea
