// Mixtral: Mistral with a mixture of experts. It is a Llama to llama.cpp.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

constexpr DecoderDefaults kMixtralDefaults = {.vocab_size = 32000,
                                              .dim = 4096,
                                              .hidden_dim = 14336,
                                              .layers = 32,
                                              .heads = 32,
                                              .kv_heads = 8,
                                              .positions = 131072,
                                              .norm_eps = 1e-5,
                                              .theta = 1e6};

void read_mixtral(DecoderConfig& config) {
  config.keys.expect_number("router_jitter_noise", 0);
  config.args.moe = read_experts(config.keys, {.experts = 8, .top_k = 2, .normalize = true, .balance_coefficient = 0.001});
  config.args.kinds = {{.window = config.window(0), .rope = config.rope()}};
}

void write_mixtral(const DecoderArgs& args, nlohmann::ordered_json& config) {
  write_experts(args, "num_local_experts", config);
  write_rope(args, config);
}

TensorNames mixtral_names() {
  return hf_decoder_names({
      {"moe.router", "block_sparse_moe.gate"},
      {"moe.experts.w1", "block_sparse_moe.experts.*.w1"},
      {"moe.experts.w2", "block_sparse_moe.experts.*.w2"},
      {"moe.experts.w3", "block_sparse_moe.experts.*.w3"},
  });
}

bool is_mixtral_file(GgufKeys& keys) {
  return keys.architecture() == "llama" && keys.file().tensors().contains("blk.0.ffn_gate_inp.weight");
}

void read_gguf_mixtral(GgufKeys& keys, DecoderArgs& args) {
  read_gguf_llama(keys, args);
  read_gguf_experts(keys, args, /*normalize=*/true);
}

}  // namespace

Family mixtral_family() {
  return {.model_type = "mixtral",
          .hf = {.class_name = "MixtralForCausalLM",
                 .read = decoder_from_config(read_mixtral, kMixtralDefaults),
                 .write = decoder_to_config(write_mixtral),
                 .names = mixtral_names()},
          .gguf = {.architecture = "llama",
                   .read = decoder_from_gguf(read_gguf_mixtral),
                   .write = decoder_to_gguf(add_experts),
                   .rope_layout = ops::RopeLayout::kNeighbours,
                   .claims = is_mixtral_file},
          .matches = decoder_with([](const DecoderArgs& args) { return args.moe.experts > 0 && args.qk_norm == QkNorm::kNone; })};
}

}  // namespace rhea
