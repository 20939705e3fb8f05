#include "rhea/pretrained/gguf/gguf_model.h"

#include "rhea/core/gguf.h"
#include "rhea/pretrained/gguf/gguf_families.h"
#include "rhea/pretrained/gguf/gguf_gpt2.h"
#include "rhea/pretrained/gguf/gguf_keys.h"
#include "rhea/pretrained/gguf/gguf_rope.h"
#include "rhea/pretrained/gguf/gguf_weights.h"
#include "rhea/pretrained/hf/decoder_config.h"
#include "rhea/tokenizers/gguf/gguf_tokenizer.h"
#include "rhea/tokenizers/gguf/missing_metadata.h"

#include <fmt/ranges.h>

#include <cmath>

namespace rhea {
namespace {

void check_is_whole_model(const GgufFile& file) {
  if (const GgufValue* type = file.find("general.type"); type != nullptr && type->string() != "model") {
    type->refuse("expected a model, found {:?}", type->string());
  }
  if (const GgufValue* parts = file.find("split.count"); parts != nullptr && parts->integer(0, 1 << 20) > 1) {
    parts->refuse("this is one of {} parts; join them first: llama-gguf-split --merge FIRST_PART WHOLE",
                  parts->integer(0, 1 << 20));
  }
}

bool has_tensor(const GgufFile& file, std::string_view name) {
  return file.tensors().contains(name);
}

// Returns the size in the first layer that has one. Only some architectures may have different ones in other layers.
std::int64_t first_size(GgufKeys& keys, std::string_view name, std::int64_t layers, std::optional<std::int64_t> otherwise) {
  const std::string_view architecture = keys.architecture();
  if (architecture != "lfm2" && architecture != "qwen35" && architecture != "gemma4") {
    return keys.count(name, otherwise);
  }
  const std::vector<std::int64_t> sizes = keys.per_layer(name, layers);
  return *std::ranges::find_if(sizes, [](std::int64_t size) { return size > 0; });
}

// What all decoders have.
DecoderArgs read_decoder(GgufKeys& keys) {
  const GgufFile& file = keys.file();
  const GgufSizes sizes = read_sizes(keys);
  DecoderArgs args;
  args.vocab_size = sizes.vocab_size;
  args.dim = sizes.dim;
  args.layers = sizes.layers;
  args.heads = sizes.heads;
  args.max_seq_len = sizes.max_seq_len;
  args.kv_heads = first_size(keys, "attention.head_count_kv", args.layers, args.heads);
  args.head_dim = keys.count("attention.key_length", std::max<std::int64_t>(args.dim / args.heads, 1));
  args.hidden_dim = first_size(keys, "feed_forward_length", args.layers, std::nullopt);
  args.norm_eps = keys.positive("attention.layer_norm_rms_epsilon", is_ollama_gemma3(file) ? std::optional(1e-6) : std::nullopt);
  keys.expect("attention.value_length", static_cast<double>(args.head_dim));
  args.tied = !has_tensor(file, "output.weight");
  args.qkv_bias = has_tensor(file, "blk.0.attn_q.bias") || has_tensor(file, "blk.0.attn_qkv.bias");
  args.attention_out_bias = has_tensor(file, "blk.0.attn_output.bias");
  args.feed_forward_bias = has_tensor(file, "blk.0.ffn_down.bias");
  return args;
}

// llama.cpp's defaults for settings of other families, with which they do nothing.
void expect_nothing_else(GgufKeys& keys) {
  const auto expect_unless_read = [&keys](const char* name, double value) {
    if (!keys.was_read(name)) {
      keys.expect(name, value);
    }
  };
  for (const char* name :
       {"expert_count", "expert_used_count", "attn_logit_softcapping", "attention.max_alibi_bias", "attention.clamp_kqv"}) {
    expect_unless_read(name, 0);
  }
  // Ollama's Gemma 3 1B names Gemma 2's soft cap, which the model does not have and Ollama does not apply.
  constexpr std::int64_t kLayersOf1b = 26;
  if (is_ollama_gemma3(keys.file()) && keys.count("block_count") == kLayersOf1b) {
    keys.ignore("final_logit_softcapping");
  } else {
    expect_unless_read("final_logit_softcapping", 0);
  }
  for (const char* name : {"logit_scale", "residual_scale", "embedding_scale"}) {
    expect_unless_read(name, 1);
  }
  keys.refuse_others();
}

// Which layers see the last `window` tokens only. The file lists them, or every n-th sees the whole text.
std::vector<bool> windowed_layers(GgufKeys& keys, std::int64_t layers, std::int64_t period) {
  constexpr const char* kPattern = "attention.sliding_window_pattern";
  if (const GgufValue* listed = keys.find(kPattern); listed != nullptr && listed->is_array()) {
    std::vector<bool> windowed = listed->booleans();
    if (std::ssize(windowed) != layers) {
      listed->refuse("expected one for each of the {} layers, found {}", layers, windowed.size());
    }
    return windowed;
  }
  const std::int64_t every = keys.count(kPattern, period);
  std::vector<bool> windowed;
  for (std::int64_t layer = 1; layer <= layers; ++layer) {
    windowed.push_back(layer % every != 0);
  }
  return windowed;
}

template <class Rope>
void set_windows(GgufKeys& keys, DecoderArgs& args, std::int64_t period, const Rope& windowed_rope) {
  const std::int64_t window = keys.count("attention.sliding_window", 0, 0);
  const std::vector<bool> has_window = windowed_layers(keys, args.layers, period);
  if (window == 0) {
    return;
  }
  const LayerKind whole = args.kinds[0], windowed{.window = window, .rope = windowed_rope(*whole.rope)};
  set_layer_kinds(args, [&](std::size_t layer) { return has_window[layer] ? windowed : whole; });
}

// Q and K are stored so that neighbours are rotated together.
void read_llama(GgufKeys& keys, DecoderArgs& args) {
  args.rope_layout = ops::RopeLayout::kNeighbours;
  args.attention_scale = keys.find("attention.scale") == nullptr ? 0 : keys.positive("attention.scale");
  args.kinds[0].window = keys.count("attention.sliding_window", 0, 0);
  if (has_tensor(keys.file(), "blk.0.ffn_gate_inp.weight")) {  // Mixtral
    read_gguf_experts(keys, args, /*normalize=*/true);
  }
}

void read_smollm3(GgufKeys& /*keys*/, DecoderArgs& args) {
  args.rope_layout = ops::RopeLayout::kNeighbours;
  const LayerKind rotated = args.kinds[0], plain{.rope = std::nullopt};
  set_layer_kinds(args, [&](std::size_t layer) { return (layer + 1) % 4 == 0 ? plain : rotated; });
}

void read_qwen2(GgufKeys& /*keys*/, DecoderArgs& /*args*/) {}

void read_qwen3(GgufKeys& /*keys*/, DecoderArgs& args) {
  args.qk_norm = QkNorm::kEachHead;
}

void read_phi3(GgufKeys& keys, DecoderArgs& args) {
  args.kinds[0].window = keys.count("attention.sliding_window", 0, 0);
}

// OLMo 2, and OLMo 3: that one has windows, and scales only the positions of layers that see everything.
void read_olmo2(GgufKeys& keys, DecoderArgs& args) {
  args.norm_before = false;
  args.norm_after = true;
  args.qk_norm = QkNorm::kWhole;
  const double theta = keys.positive("rope.freq_base_swa", args.kinds[0].rope->theta);
  set_windows(keys, args, 4, [&](ops::RopeOptions rope) {
    rope.theta = theta;
    rope.scaling = {};
    rope.magnitude = 1;
    return rope;
  });
}

// Ollama's name for OLMo 3. Its attn_factor is YaRN's full magnitude, not a factor on top of it.
void read_ollama_olmo3(GgufKeys& keys, DecoderArgs& args) {
  ops::RopeOptions& rope = *args.kinds[0].rope;
  rope.magnitude = keys.positive("rope.scaling.attn_factor", rope.magnitude);
  read_olmo2(keys, args);
}

// Supplies the RoPE settings that Ollama hard-codes: the base, and the linear factor of the 4B, 12B and 27B.
void complete_ollama_gemma3(GgufKeys& keys, DecoderArgs& args) {
  keys.ignore("vision.");
  keys.ignore("mm.");
  ops::RopeOptions& rope = *args.kinds[0].rope;
  rope.theta = keys.positive("rope.freq_base", keys.positive("rope.global.freq_base", 1e6));
  const bool is_scaled = args.max_seq_len >= 131072 || args.layers == 34 || args.layers == 48 || args.layers == 62;
  if (is_scaled && rope.scaling == ops::RopeScaling{}) {
    rope.scaling = ops::LinearScaling{8};
  }
}

void read_gemma3(GgufKeys& keys, DecoderArgs& args) {
  constexpr std::int64_t kLayersOf27b = 62;  // it divides by another number than its head size, as llama.cpp has it
  args.norm_offset = 1;
  args.norm_after = true;
  args.qk_norm = QkNorm::kEachHead;
  args.gate = Gate::kGeluTanh;
  args.embedding_scale = std::sqrt(static_cast<double>(args.dim));
  args.attention_scale = args.layers == kLayersOf27b ? std::pow(static_cast<double>(args.dim / args.heads), -0.5) : 0;
  if (is_ollama_gemma3(keys.file())) {
    complete_ollama_gemma3(keys, args);
  }
  const double theta = keys.positive("rope.freq_base_swa", keys.positive("rope.local.freq_base", 10000.0));
  set_windows(keys, args, 6, [&](ops::RopeOptions rope) {
    rope.theta = theta;
    rope.scaling = {};
    return rope;
  });
}

constexpr std::pair<std::string_view, void (*)(GgufKeys&, DecoderArgs&)> kArchitectures[] = {{"llama", read_llama},
                                                                                             {"qwen2", read_qwen2},
                                                                                             {"qwen3", read_qwen3},
                                                                                             {"gemma3", read_gemma3},
                                                                                             {"olmo2", read_olmo2},
                                                                                             {"olmo3", read_ollama_olmo3},
                                                                                             {"phi3", read_phi3},
                                                                                             {"smollm3", read_smollm3},
                                                                                             {"granite", read_gguf_granite},
                                                                                             {"mistral3", read_gguf_mistral3},
                                                                                             {"lfm2", read_gguf_lfm2},
                                                                                             {"qwen35", read_gguf_qwen35},
                                                                                             {"gemma4", read_gguf_gemma4},
                                                                                             {"qwen3moe", read_gguf_qwen3moe},
                                                                                             {"olmoe", read_gguf_olmoe}};

ModelArgs read_args(const GgufFile& file) {
  GgufKeys keys(file);
  if (keys.architecture() == kGpt2Architecture) {
    const Gpt2Args args = read_gpt2(keys);
    expect_nothing_else(keys);
    return args;
  }
  const auto* found = std::ranges::find(kArchitectures, keys.architecture(), [](const auto& each) { return each.first; });
  if (found == std::end(kArchitectures)) {
    std::vector<std::string_view> names = {kGpt2Architecture};
    std::ranges::transform(kArchitectures, std::back_inserter(names), [](const auto& each) { return each.first; });
    file["general.architecture"].refuse("models of the architecture {:?} are not supported; supported are {}",
                                        keys.architecture(), fmt::join(names, ", "));
  }
  DecoderArgs args = read_decoder(keys);
  args.rope_layout = ops::RopeLayout::kHalves;
  args.kinds = {LayerKind{.rope = read_gguf_rope(keys, args.head_dim, args.max_seq_len)}};
  found->second(keys, args);
  expect_nothing_else(keys);
  return args;
}

GenerationDefaults read_generation_defaults(const GgufFile& file) {
  GenerationDefaults defaults;
  const auto number = [&](std::string_view key) {
    const GgufValue* value = file.find(key);
    return value == nullptr ? std::nullopt : std::optional(value->number());
  };
  defaults.temperature = number("general.sampling.temp");
  defaults.top_p = number("general.sampling.top_p");
  defaults.min_p = number("general.sampling.min_p").value_or(0);
  defaults.repetition_penalty = number("general.sampling.penalty_repeat");
  if (const GgufValue* top_k = file.find("general.sampling.top_k")) {
    defaults.top_k = top_k->integer(0, std::numeric_limits<std::int32_t>::max());
  }
  return defaults;
}

}  // namespace

Pretrained open_gguf(const std::filesystem::path& path) {
  const auto file = std::make_shared<const GgufFile>(path);
  check_is_whole_model(*file);
  const ModelArgs args = read_args(*file);
  Pretrained source;
  source.name = path.string();
  source.args = args;
  source.tokenizer = path;
  source.end_tokens = end_tokens_of(*file);
  source.generation = read_generation_defaults(*file);
  source.weights = gguf_weights(file, args);
  return source;
}

}  // namespace rhea
