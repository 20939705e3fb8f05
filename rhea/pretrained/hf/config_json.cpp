#include "rhea/pretrained/hf/config_json.h"

#include "rhea/pretrained/families/families.h"
#include "rhea/pretrained/hf/decoder_config.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

namespace rhea {
namespace {

void read_llama(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.feed_forward_bias = config.keys.boolean("mlp_bias", false);
  config.keys.expect("rope_interleaved", "false");
  config.args.kinds = {{.rope = config.rope()}};
}

void expect_no_bias(DecoderConfig& config) {
  for (const char* name : {"attention_bias", "mlp_bias", "lm_head_bias"}) {
    config.keys.expect(name, "false");
  }
}

void read_mistral(DecoderConfig& config) {
  expect_no_bias(config);
  const std::int64_t window = config.window(4096);
  const std::vector<bool> windowed = config.windowed_layers([](std::int64_t) { return true; });  // Ministral 8B lists them
  set_layer_kinds(config.args, [&, rope = config.rope()](std::size_t i) { return LayerKind{windowed[i] ? window : 0, rope}; });
}

// "use_sliding_window" is false in all published sizes, whatever "sliding_window" says.
void read_qwen_kinds(DecoderConfig& config) {
  config.keys.expect("use_mrope", "false");
  const std::int64_t size = config.window(4096), window = config.keys.boolean("use_sliding_window", false) ? size : 0;
  const std::int64_t first = config.keys.count("max_window_layers", 28, 0);
  const std::vector<bool> windowed = config.windowed_layers([&](std::int64_t i) { return i >= first; });
  set_layer_kinds(config.args, [&, rope = config.rope()](std::size_t i) { return LayerKind{windowed[i] ? window : 0, rope}; });
}

void read_qwen2(DecoderConfig& config) {
  config.args.qkv_bias = true;
  read_qwen_kinds(config);
}

void read_qwen3(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.qk_norm = QkNorm::kEachHead;
  read_qwen_kinds(config);
}

void read_gemma3(DecoderConfig& config) {
  DecoderArgs& args = config.args;
  config.read_attention_bias();
  config.keys.expect("use_bidirectional_attention", "false");
  args.norm_offset = 1;
  args.norm_after = true;
  args.qk_norm = QkNorm::kEachHead;
  args.gate = Gate::kGeluTanh;
  args.embedding_scale = std::sqrt(static_cast<double>(args.dim));
  const std::int64_t scale = config.keys.count("query_pre_attn_scalar", 256);
  args.attention_scale = scale == args.head_dim ? 0 : 1 / std::sqrt(static_cast<double>(scale));

  const std::int64_t pattern = config.keys.count("sliding_window_pattern", 6), window = config.window(4096);
  const std::vector<bool> windowed = config.windowed_layers([&](std::int64_t i) { return (i + 1) % pattern != 0; });
  const ops::RopeOptions near = config.rope(true, config.keys.positive("rope_local_base_freq", 10000));
  const ops::RopeOptions far = config.rope(false, config.theta());
  set_layer_kinds(config.args, [&](std::size_t i) { return windowed[i] ? LayerKind{window, near} : LayerKind{0, far}; });
}

void read_olmo_norms(DecoderConfig& config) {
  config.read_attention_bias();
  config.args.norm_before = false;
  config.args.norm_after = true;
  config.args.qk_norm = QkNorm::kWhole;
}

void read_olmo2(DecoderConfig& config) {
  read_olmo_norms(config);
  config.args.kinds = {{.rope = config.rope()}};
}

void read_olmo3(DecoderConfig& config) {
  read_olmo_norms(config);
  const std::int64_t window = config.window(4096);
  const std::vector<bool> windowed = config.windowed_layers([](std::int64_t i) { return (i + 1) % 4 != 0; });
  const ops::RopeOptions near = config.rope(true, config.theta()), far = config.rope(false, config.theta());
  set_layer_kinds(config.args, [&](std::size_t i) { return windowed[i] ? LayerKind{window, near} : LayerKind{0, far}; });
}

void read_phi3(DecoderConfig& config) {
  expect_no_bias(config);
  config.keys.expect("full_attn_mod", "1");
  config.keys.expect("interpolate_factor", "1");
  config.args.kinds = {{.window = config.window(0), .rope = config.rope()}};
}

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

struct Family {
  std::string_view model_type;
  void (*read)(DecoderConfig&);
  DecoderDefaults defaults;  // of the family's configuration class in transformers
  std::string_view activation = "\"silu\"";
};

constexpr std::array<Family, 19> kFamilies = {{
    {"llama", read_llama, {32000, 4096, 11008, 32, 32, 0, 0, 2048}},
    {"mistral", read_mistral, {32000, 4096, 14336, 32, 32, 8, 0, 131072}},
    {"ministral", read_mistral, {32000, 4096, 14336, 32, 32, 8, 0, 131072}},
    {"qwen2", read_qwen2, {151936, 4096, 22016, 32, 32, 32, 0, 32768}},
    {"qwen3", read_qwen3, {151936, 4096, 22016, 32, 32, 32, 128, 32768}},
    {"gemma3_text", read_gemma3, {262208, 2304, 9216, 26, 8, 4, 256, 131072, 1e-6, 1e6, true}, "\"gelu_pytorch_tanh\""},
    {"olmo2", read_olmo2, {50304, 4096, 11008, 32, 32, 0, 0, 2048, 1e-5}},
    {"olmo3", read_olmo3, {50304, 4096, 11008, 32, 32, 0, 0, 2048, 1e-5, 500000}},
    {"phi3", read_phi3, {32064, 3072, 8192, 32, 32, 0, 0, 4096, 1e-5, 10000, false, 4096}},
    {"smollm3", read_smollm3, {128256, 2048, 11008, 36, 16, 4, 0, 32768, 1e-6, 2e6, true}},
    {"granite", read_granite, {32000, 4096, 11008, 32, 32, 0, 0, 2048}},
    {"granitemoehybrid", read_granite_hybrid, {32000, 4096, 11008, 32, 32, 0, 0, 2048}},
    {"ministral3", read_ministral3, {131072, 4096, 14336, 34, 32, 8, 128, 262144, 1e-5}},
    {"lfm2", read_lfm2, {65536, 2560, 12288, 32, 32, 8, 0, 128000, 1e-5, 1e6, true}},
    {"qwen3_5_text", read_qwen3_5, {248320, 4096, 12288, 32, 16, 4, 256, 32768, 1e-6, 10000, false, 0, 0.25}},
    {"gemma4_text", read_gemma4, {262144, 2304, 9216, 30, 8, 4, 256, 131072, 1e-6, 1e6, true}, "\"gelu_pytorch_tanh\""},
    {"mixtral", read_mixtral, {32000, 4096, 14336, 32, 32, 8, 0, 131072, 1e-5, 1e6}},
    {"qwen3_moe", read_qwen3_moe, {151936, 2048, 6144, 24, 32, 4, 0, 32768}},
    {"olmoe", read_olmoe, {50304, 2048, 2048, 16, 16, 0, 0, 4096, 1e-5}},
}};

// What Rhea lacks for the models that people ask for most.
constexpr std::array<std::pair<std::string_view, std::string_view>, 10> kMissing = {{
    {"qwen3_5_moe", "a shared expert"},
    {"qwen2_moe", "a shared expert"},
    {"qwen3_next", "a shared expert"},
    {"lfm2_moe", "a sigmoid router"},
    {"gpt_oss", "attention sinks"},
    {"llama4", "a shared expert and chunked attention"},
    {"deepseek", "shared experts and latent attention"},
    {"gemma2", "a soft cap on attention scores"},
    {"gemma3n", "several residual streams"},
    {"mamba", "state space layers"},
}};

// Models that also see images, of which Rhea reads text_config.
constexpr std::array<std::string_view, 4> kMultimodal = {"gemma3", "gemma4", "mistral3", "qwen3_5"};

[[noreturn]] void refuse_family(const JsonView& config, std::string_view type) {
  for (const auto& [part, missing] : kMissing) {
    if (type.find(part) != std::string_view::npos) {
      config.refuse("models of type \"{}\" are not supported: they need {}", type, missing);
    }
  }
  std::vector<std::string> names = {"gpt2"};
  names.insert(names.end(), kMultimodal.begin(), kMultimodal.end());
  for (const Family& family : kFamilies) {
    names.emplace_back(family.model_type);
  }
  config.refuse("models of type \"{}\" are not supported; the supported types are {}", type, fmt::join(names, ", "));
}

// Keys of training, of generation, of other heads, and notes of those who wrote the file.
constexpr std::string_view kHarmless =
    " architectures attention_dropout attn_pdrop auto_map begin_suppress_tokens bos_token_id cache_implementation "
    "chunk_size_feed_forward decoder_start_token_id diversity_penalty do_sample dtype early_stopping embd_pdrop "
    "eos_token_id finetuning_task gradient_checkpointing id2label initializer_factor initializer_range is_decoder "
    "is_llama_config label2id length_penalty max_length max_window_layers min_length model_name model_type n_ctx "
    "no_repeat_ngram_size num_beams num_labels num_return_sequences output_attentions output_hidden_states "
    "output_past output_scores pad_token_id prefix pretraining_tp problem_type reorder_and_upcast_attn "
    "repetition_penalty resid_pdrop return_dict return_dict_in_generate sep_token_id suppress_tokens "
    "task_specific_params temperature tokenizer_class top_k top_p torch_dtype torchscript transformers.js_config "
    "transformers_version typical_p use_bfloat16 use_cache ";

bool is_harmless(std::string_view name) {
  return name.starts_with('_') || name.starts_with("unsloth") || name.starts_with("summary_") ||
         (name.find(' ') == std::string_view::npos && kHarmless.find(fmt::format(" {} ", name)) != std::string_view::npos);
}

void refuse_quantised(const JsonView& config) {
  if (const auto found = config.find("quantization_config"); found && !found->is_null()) {
    found->refuse(
        "weights that are quantized in a Hugging Face folder are not supported; use the original model, or a GGUF file");
  }
}

Gpt2Args read_gpt2(const JsonView& config) {
  ConfigKeys keys(config);
  Gpt2Args args{.dim = keys.count("n_embd", 768),
                .layers = keys.count("n_layer", 12),
                .heads = keys.count("n_head", 12),
                .vocab_size = keys.count("vocab_size", 50257),
                .norm_eps = keys.positive("layer_norm_epsilon", 1e-5),
                .max_seq_len = keys.count("n_positions", 1024)};
  keys.expect("n_inner", fmt::to_string(4 * args.dim));
  keys.expect("activation_function", "\"gelu_new\"");
  keys.expect("scale_attn_weights", "true");
  keys.expect("scale_attn_by_inverse_layer_idx", "false");
  keys.expect("add_cross_attention", "false");
  keys.expect("tie_word_embeddings", "true");
  keys.refuse_others(is_harmless);
  return args;
}

DecoderArgs read_decoder(const JsonView& config, const Family& family) {
  DecoderConfig decoder(config, family.defaults);
  decoder.keys.expect("hidden_act", family.activation);
  decoder.keys.expect("hidden_activation", family.activation);
  family.read(decoder);
  decoder.keys.refuse_others(is_harmless);
  const bool rotates_parts =
      std::ranges::any_of(decoder.args.kinds, [](const auto& kind) { return kind.rope && kind.rope->rotated; });
  if (rotates_parts && family.model_type != "phi3" && family.model_type != "qwen3_5_text") {
    config.refuse("partial_rotary_factor: models of type \"{}\" rotate whole heads", family.model_type);
  }
  return decoder.args;
}

// The text part of a model that sees images as well.
ModelArgs read_text_part(const JsonView& config) {
  ConfigKeys keys(config);
  keys.ignore({"vision_", "image_", "video_", "audio_", "mm_", "boi_", "eoi_", "boa_", "eoa_", "projector_", "multimodal_",
               "spatial_merge_size", "language_model_only"});
  ModelArgs args = read_config(keys.required("text_config"));
  if (auto* decoder = std::get_if<DecoderArgs>(&args)) {
    decoder->tied = keys.boolean("tie_word_embeddings", decoder->tied || config["model_type"].string() == "mistral3");
  }
  keys.refuse_others(is_harmless);
  return args;
}

}  // namespace

ModelArgs read_config(const JsonView& config) {
  const std::string_view type = config["model_type"].string();
  const auto* family = std::ranges::find(kFamilies, type, &Family::model_type);
  const bool is_multimodal = std::ranges::find(kMultimodal, type) != kMultimodal.end();
  if (family == kFamilies.end() && type != "gpt2" && !is_multimodal) {
    refuse_family(config, type);
  }
  refuse_quantised(config);
  if (type == "gpt2") {
    return read_gpt2(config);
  }
  if (is_multimodal) {
    return read_text_part(config);
  }
  return read_decoder(config, *family);
}

}  // namespace rhea
