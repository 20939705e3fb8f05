// GPT-2, the one family that has a model class of its own.
#include "rhea/core/error.h"
#include "rhea/pretrained/family.h"
#include "rhea/pretrained/gguf/gguf_keys.h"
#include "rhea/pretrained/gguf/gguf_metadata.h"
#include "rhea/pretrained/hf/config_keys.h"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rhea {
namespace {

constexpr const char* kGpt2NormEps = "attention.layer_norm_epsilon";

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
  return args;
}

const Gpt2Args& gpt2_args(const ModelArgs& model) {
  if (!std::holds_alternative<Gpt2Args>(model)) {
    fail("this model is not a GPT-2");
  }
  return std::get<Gpt2Args>(model);
}

void write_gpt2(const ModelArgs& model, nlohmann::ordered_json& config) {
  const Gpt2Args& args = gpt2_args(model);
  config["vocab_size"] = args.vocab_size;
  config["n_embd"] = args.dim;
  config["n_layer"] = args.layers;
  config["n_head"] = args.heads;
  config["n_positions"] = args.max_seq_len;
  config["layer_norm_epsilon"] = args.norm_eps;
  config["activation_function"] = "gelu_new";
}

// Names are the same under "transformer.".
TensorNames gpt2_names() {
  TensorNames names{.layers = {"h.", "transformer.h."},
                    .parts = {{"wte", "transformer.wte"}, {"wpe", "transformer.wpe"}, {"ln_f", "transformer.ln_f"}}};
  for (const char* part : {"ln_1", "attn.c_attn", "attn.c_proj", "ln_2", "mlp.c_fc", "mlp.c_proj"}) {
    names.parts.push_back({part, part});
  }
  return names;
}

bool is_gpt2_mask(std::string_view name, const ModelArgs& /*args*/) {
  return name.ends_with(".attn.masked_bias") || name.ends_with(".attn.bias");
}

// llama.cpp's converter writes the table a second time, as the head. In quantised files the two can differ.
void check_head(const GgufFile& file) {
  const GgufTensor& table = file.tensors().at("token_embd.weight");
  const auto head = file.tensors().find("output.weight");
  if (head != file.tensors().end() && (head->second.type != table.type || !std::ranges::equal(head->second.bytes, table.bytes))) {
    fail("{}: output.weight is not the same matrix as token_embd.weight, as it is in GPT-2. Use a file in F16 or F32",
         file.name());
  }
}

Gpt2Args read_gguf_gpt2(GgufKeys& keys) {
  const GgufSizes sizes = read_sizes(keys);
  check_head(keys.file());
  const Gpt2Args args{.dim = sizes.dim,
                      .layers = sizes.layers,
                      .heads = sizes.heads,
                      .vocab_size = sizes.vocab_size,
                      .norm_eps = keys.positive(kGpt2NormEps),
                      .max_seq_len = sizes.max_seq_len};
  if (args.dim % args.heads != 0) {
    keys.required("attention.head_count").refuse("{} heads do not divide the dimension {}", args.heads, args.dim);
  }
  keys.expect("attention.head_count_kv", static_cast<double>(args.heads));
  keys.expect("attention.key_length", static_cast<double>(args.dim / args.heads));
  keys.expect("attention.value_length", static_cast<double>(args.dim / args.heads));
  keys.expect("feed_forward_length", 4 * static_cast<double>(args.dim));
  return args;
}

void add_gpt2(const ArchitectureWriter& out, const ModelArgs& model) {
  const Gpt2Args& args = gpt2_args(model);
  out.count("vocab_size", args.vocab_size);
  out.count("context_length", args.max_seq_len);
  out.count("embedding_length", args.dim);
  out.count("feed_forward_length", 4 * args.dim);
  out.count("block_count", args.layers);
  out.count("attention.head_count", args.heads);
  out.add(kGpt2NormEps, args.norm_eps);
}

TensorNames gguf_gpt2_names() {
  return {.layers = {"h.", "blk."},
          .parts = {{"wte", "token_embd"},
                    {"wpe", "position_embd"},
                    {"ln_f", "output_norm"},
                    {"ln_1", "attn_norm"},
                    {"attn.c_attn", "attn_qkv"},
                    {"attn.c_proj", "attn_output"},
                    {"ln_2", "ffn_norm"},
                    {"mlp.c_fc", "ffn_up"},
                    {"mlp.c_proj", "ffn_down"}}};
}

// check_head() has compared it with the embedding matrix.
bool is_gpt2_head(std::string_view name, const ModelArgs& /*args*/) {
  return name == "output.weight";
}

}  // namespace

Family gpt2_family() {
  return {.model_type = "gpt2",
          .hf = {.class_name = "GPT2LMHeadModel",
                 .read = read_gpt2,
                 .write = write_gpt2,
                 .names = gpt2_names(),
                 .is_unused = is_gpt2_mask,
                 .body_prefix = "transformer.",
                 .transposes_linears = true},
          .gguf = {.architecture = "gpt2",
                   .read = read_gguf_gpt2,
                   .write = add_gpt2,
                   .names = gguf_gpt2_names(),
                   .is_unused = is_gpt2_head},
          .matches = [](const ModelArgs& args) { return std::holds_alternative<Gpt2Args>(args); }};
}

}  // namespace rhea
