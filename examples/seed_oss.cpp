// ByteDance's Seed-OSS: Llama with separate switches for the biases of attention.
//
// An example of a model family. To add it, copy this file to rhea/pretrained/families/, and put ROW(seed_oss_family) above the
// last row of families.cpp.
#include "rhea/pretrained/gguf/gguf_decoder.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <nlohmann/json.hpp>

namespace rhea {
namespace {

// The defaults of SeedOssConfig in transformers.
constexpr DecoderDefaults kSeedOssDefaults = {.vocab_size = 155136,
                                              .dim = 4096,
                                              .hidden_dim = 27648,
                                              .layers = 64,
                                              .heads = 80,
                                              .kv_heads = 8,
                                              .head_dim = 128,
                                              .positions = 524288};

void read_seed_oss(DecoderConfig& config) {
  config.args.qkv_bias = config.keys.boolean("attention_bias", true);
  config.args.attention_out_bias = config.keys.boolean("attention_out_bias", false);
  config.keys.expect("mlp_bias", "false");
  config.args.kinds = {{.rope = config.rope()}};
}

void write_seed_oss(const DecoderArgs& args, nlohmann::ordered_json& config) {
  config["attention_bias"] = args.qkv_bias;
  config["attention_out_bias"] = args.attention_out_bias;
  write_rope(args, config);
}

}  // namespace

Family seed_oss_family() {
  return {.model_type = "seed_oss",
          .hf = {.class_name = "SeedOssForCausalLM",
                 .read = decoder_from_config(read_seed_oss, kSeedOssDefaults),
                 .write = decoder_to_config(write_seed_oss)},
          .gguf = {.architecture = "seed_oss",
                   .read = decoder_from_gguf(),
                   .write = decoder_to_gguf(),
                   .names = gguf_decoder_names({{"ffn_norm", "post_attention_norm"}})}};
}

}  // namespace rhea
