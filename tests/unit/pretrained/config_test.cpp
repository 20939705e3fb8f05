// config.json: what is not understood is refused by name, and what Rhea writes describes the same model.
#include "../core/temporary_folder.h"
#include "rhea/core/error.h"
#include "rhea/models/build_model.h"
#include "rhea/pretrained/hf/config_json.h"

#include <gtest/gtest.h>

namespace rhea {
namespace {

ModelArgs read(std::string text) {
  const std::string file = "config.json";
  JsonParser parser;
  return read_config(parser.parse(file, text));
}

std::string refusal(const std::string& text) {
  return testing::message_of<Error>([&] { read(text); });
}

struct Wrong {
  const char *text, *message;
};

TEST(Config, RefusesByNameWhatItDoesNotUnderstand) {
  const Wrong wrongs[] = {
      {R"({"vocab_size": 5})", "config.json: top level: \"model_type\" is missing"},
      {R"({"model_type": "llama4"})", "models of type \"llama4\" are not supported: they need chunked attention"},
      {R"({"model_type": "granitemoehybrid", "layer_types": ["mamba"]})", "Granite's Mamba layers are not supported"},
      {R"({"model_type": "gemma4_text", "enable_moe_block": true})", "num_experts"},
      {R"({"model_type": "qwen3_moe", "mlp_only_layers": [0]})", "mlp_only_layers: [0] is not supported"},
      {R"({"model_type": "lfm2", "conv_bias": true})", "conv_bias: true is not supported"},
      {R"({"model_type": "falcon"})", "models of type \"falcon\" are not supported; the supported types are gpt2"},
      {R"({"model_type": "gpt_oss", "quantization_config": {"quant_method": "bitsandbytes"}})", "use a GGUF file"},
      {R"({"model_type": "llama", "quantization_config": {"quant_method": "mxfp4"}})", "use a GGUF file"},
      {R"({"model_type": "gpt_oss", "swiglu_limit": 10.0})", "swiglu_limit: 10 is not supported, only 7"},
      {R"({"model_type": "olmo3", "rope_parameters": {"full_attention": {"rope_type": "yarn", "truncate": false}}})",
       "is not supported for one kind of layer"},
      {R"({"model_type": "olmoe", "clip_qkv": 8})", "clip_qkv: 8 is not supported"},
      {R"({"model_type": "llama", "hidden_act": "relu"})", "hidden_act: \"relu\" is not supported, only \"silu\""},
      {R"({"model_type": "gemma3_text", "final_logit_softcapping": 30.0})", "final_logit_softcapping"},
      {R"({"model_type": "gemma3", "text_config": {"attn_logit_softcapping": 50.0, "model_type": "gemma3_text"}})",
       "text_config.attn_logit_softcapping: 50.0 is not supported"},
      {R"({"model_type": "llama", "rope_scaling": {"rope_type": "dynamic", "factor": 2}})",
       "rope_scaling: positions of type \"dynamic\" are not supported, only default, linear, llama3, yarn and longrope"},
      {R"({"model_type": "llama", "rope_scaling": {"rope_type": "llama3", "factor": 8}})", "\"low_freq_factor\" is missing"},
      {R"({"model_type": "phi3", "rope_scaling": {"type": "longrope", "short_factor": [1], "long_factor": [1]}})",
       "rope_scaling.short_factor: expected 48 factors"},
      {R"({"model_type": "qwen3", "layer_types": ["full_attention"]})",
       "layer_types: expected one for each of the 32 layers, found 1"},
      {R"({"model_type": "llama", "num_hidden_layers": 99999999999})", "num_hidden_layers: expected an integer from 1 to"},
      {R"({"model_type": "llama", "rope_theta": 0})", "rope_theta: expected a number above 0"},
      {R"({"model_type": "llama", "quantization_config": {"bits": 4}})", "weights that are quantized"},
      {R"({"model_type": "llama", "quantization_config": {"load_in_4bit": true}})", "model.quantize=q4_0"},
      {R"({"model_type": "gpt2", "n_inner": 100})", "n_inner: 100 is not supported, only 3072"},
      {R"({"model_type": "lfm2", "theta": 5.0})", "differs from rope_theta"},
  };
  for (const auto& [text, message] : wrongs) {
    EXPECT_NE(refusal(text).find(message), std::string::npos) << text << "\n" << refusal(text);
  }
}

TEST(Config, AcceptsTheTrainingOptionsOfLfm25) {
  EXPECT_TRUE(read(R"({"model_type": "lfm2"})") == read(R"({"model_type": "lfm2", "block__name_mlp": "parallel_mlp_merged",
      "ffn_te_autocast": false, "ffn_use_quantized_params": false, "sequence_parallel_norm_across_tp": false,
      "block_ffn_te_autocast": false, "block_ffn_use_quantized_params": false,
      "block_sequence_parallel_norm_across_tp": false})"));
}

TEST(Config, PassesOverWhatChangesNothing) {
  const ModelArgs plain = read(R"({"model_type": "llama"})");
  EXPECT_EQ(read(R"({"model_type": "llama", "_name_or_path": "x", "torch_dtype": "bfloat16", "attention_dropout": 0.1,
                     "clip_qkv": null, "unsloth_fixed": true, "model_name": "x"})"),
            plain);
}

// As they lie on the hub, with the keys of their time.
TEST(Config, ReadsPublishedFiles) {
  const auto qwen = std::get<DecoderArgs>(read(R"({
    "architectures": ["Qwen2ForCausalLM"], "attention_dropout": 0.0, "bos_token_id": 151643, "eos_token_id": 151645,
    "hidden_act": "silu", "hidden_size": 896, "initializer_range": 0.02, "intermediate_size": 4864,
    "max_position_embeddings": 32768, "max_window_layers": 21, "model_type": "qwen2", "num_attention_heads": 14,
    "num_hidden_layers": 24, "num_key_value_heads": 2, "rms_norm_eps": 1e-06, "rope_theta": 1000000.0, "sliding_window": 32768,
    "tie_word_embeddings": true, "torch_dtype": "bfloat16", "transformers_version": "4.43.1", "use_cache": true,
    "use_mrope": false, "use_sliding_window": false, "vocab_size": 151936})"));
  EXPECT_EQ(qwen.kinds.size(), 1);
  EXPECT_EQ(qwen.kinds[0].window, 0);
  EXPECT_TRUE(qwen.qkv_bias && !qwen.attention_out_bias && qwen.tied);

  const auto smollm = std::get<DecoderArgs>(read(R"({
    "architectures": ["LlamaForCausalLM"], "attention_bias": false, "attention_dropout": 0.0, "bos_token_id": 1,
    "eos_token_id": 2, "hidden_act": "silu", "hidden_size": 576, "initializer_range": 0.041666666666666664,
    "intermediate_size": 1536, "is_llama_config": true, "max_position_embeddings": 8192, "mlp_bias": false,
    "model_type": "llama", "num_attention_heads": 9, "num_hidden_layers": 30, "num_key_value_heads": 3, "pad_token_id": 2,
    "pretraining_tp": 1, "rms_norm_eps": 1e-05, "rope_interleaved": false, "rope_scaling": null, "rope_theta": 100000,
    "tie_word_embeddings": true, "torch_dtype": "bfloat16", "transformers_version": "4.42.3",
    "transformers.js_config": {"kv_cache_dtype": {"q4f16": "float16"}}, "use_cache": true, "vocab_size": 49152})"));
  EXPECT_EQ(smollm.head_dim, 64);
  EXPECT_EQ(smollm.kinds[0].rope->theta, 100000);

  const auto gemma = std::get<DecoderArgs>(read(R"({
    "architectures": ["Gemma3ForConditionalGeneration"], "boi_token_index": 255999, "eoi_token_index": 256000,
    "eos_token_id": [1, 106], "image_token_index": 262144, "initializer_range": 0.02, "mm_tokens_per_image": 256,
    "model_type": "gemma3", "text_config": {"hidden_size": 2560, "intermediate_size": 10240, "model_type": "gemma3_text",
    "num_hidden_layers": 34, "rope_scaling": {"factor": 8.0, "rope_type": "linear"}, "sliding_window": 1024},
    "torch_dtype": "bfloat16", "transformers_version": "4.50.0.dev0", "vision_config": {"hidden_size": 1152}})"));
  EXPECT_EQ(gemma.kinds.size(), 2);
  EXPECT_EQ(gemma.kinds[0].window, 1024);
  EXPECT_EQ(gemma.kinds[1].rope->scaling, ops::RopeScaling(ops::LinearScaling{8}));
}

TEST(Config, WritesWhatItReads) {
  for (
      const char* text : {
          R"({"model_type": "llama", "attention_bias": true, "rope_theta": 5e5, "rope_scaling": {"rope_type": "llama3", "factor": 32,
               "low_freq_factor": 1, "high_freq_factor": 4, "original_max_position_embeddings": 8192}})",
          R"({"model_type": "mistral"})",
          R"({"model_type": "mistral", "sliding_window": null})",
          R"({"model_type": "qwen2", "use_sliding_window": true, "max_window_layers": 3})",
          R"({"model_type": "qwen3", "rope_scaling": {"rope_type": "yarn", "factor": 4.0}, "head_dim": 64})",
          R"({"model_type": "gemma3_text", "rope_scaling": {"rope_type": "linear", "factor": 8.0}, "query_pre_attn_scalar": 168})",
          R"({"model_type": "olmo2"})",
          R"({"model_type": "olmo3", "num_key_value_heads": 8})",
          R"({"model_type": "phi3", "partial_rotary_factor": 0.75, "sliding_window": 2047})",
          R"({"model_type": "smollm3"})",
          R"({"model_type": "granite", "logits_scaling": 8})",
          R"({"model_type": "lfm2", "full_attn_idxs": [2, 5]})",
          R"({"model_type": "qwen3_5_text"})",
          R"({"model_type": "gemma4_text", "num_kv_shared_layers": 12, "use_double_wide_mlp": true})",
          R"({"model_type": "mixtral"})",
          R"({"model_type": "qwen3_moe"})",
          R"({"model_type": "olmoe"})",
          R"({"model_type": "gpt_oss"})",
          R"({"model_type": "gpt2", "n_layer": 3})",
      }) {
    const ModelArgs args = read(text);
    EXPECT_EQ(read(write_config(args, "bfloat16", {3, 4})), args) << text;
  }
}

// Whatever Rhea trains from scratch can leave it.
TEST(Config, ModelsOfRheasOwnSizesCanBePublished) {
  for (const std::string& size : model_sizes("llama3")) {
    for (const bool qk_norm : {false, true}) {
      EXPECT_NO_THROW(write_config(model_args({.flavor = size, .qk_norm = qk_norm}), "float32", {})) << size;
    }
  }
  DecoderArgs odd;
  odd.norm_offset = 1;
  EXPECT_THROW(write_config(odd, "float32", {}), Error);
}

}  // namespace
}  // namespace rhea
