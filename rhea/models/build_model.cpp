#include "rhea/models/build_model.h"

#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"

#include <algorithm>
#include <map>
#include <utility>

namespace rhea {
namespace {

template <class Args>
using Sizes = std::vector<std::pair<std::string, Args>>;  // by name

// Llama 3.1 extends the context to 8 times the length it was trained on.
constexpr ops::Llama3Scaling kLlama31Scaling{
    .factor = 8.0, .low_freq_factor = 1.0, .high_freq_factor = 4.0, .original_max_position = 8192};

// 2/3 of 4 dim, times the multiplier, rounded up to multiple_of.
std::int64_t hidden_dim(std::int64_t dim, double multiplier, std::int64_t multiple_of) {
  const std::int64_t two_thirds = 2 * (4 * dim) / 3;
  const auto hidden = static_cast<std::int64_t>(multiplier * static_cast<double>(two_thirds));
  return (hidden + multiple_of - 1) / multiple_of * multiple_of;
}

DecoderArgs llama3(std::int64_t dim, std::int64_t layers, std::int64_t heads, std::int64_t kv_heads, double ffn_dim_multiplier,
                   std::int64_t multiple_of) {
  return {.dim = dim,
          .layers = layers,
          .heads = heads,
          .kv_heads = kv_heads,
          .head_dim = dim / heads,
          .hidden_dim = hidden_dim(dim, ffn_dim_multiplier, multiple_of),
          .kinds = {{.rope = ops::RopeOptions{.scaling = kLlama31Scaling}}}};
}

DecoderArgs debug(std::int64_t layers, std::int64_t kv_heads = 16) {
  DecoderArgs args = llama3(256, layers, 16, kv_heads, 1.0, 256);
  args.vocab_size = 2048;
  return args;
}

DecoderArgs debug_tiny() {
  DecoderArgs args = llama3(32, 2, 2, 2, 1.0, 32);
  args.vocab_size = 2048;
  return args;
}

DecoderArgs tied(DecoderArgs args) {
  args.tied = true;
  return args;
}

DecoderArgs without_rope_scaling(DecoderArgs args) {
  args.kinds[0].rope = ops::RopeOptions{.theta = 10000.0};
  return args;
}

DecoderArgs llama2(std::int64_t dim, std::int64_t layers, std::int64_t heads) {
  DecoderArgs args = without_rope_scaling(llama3(dim, layers, heads, heads, 1.0, 256));
  args.vocab_size = 32000;
  return args;
}

DecoderArgs base_134m() {
  DecoderArgs args = llama3(768, 12, 12, 12, 1.0, 256);
  args.vocab_size = 32000;
  args.kinds[0].rope->scaling = {};
  return args;
}

Sizes<DecoderArgs> llama_sizes() {
  return {
      {"debugmodel", debug(6)},  // 6,163,712 parameters
      {"debugmodel_2l", debug(2)},
      {"debugmodel_tiny", debug_tiny()},
      {"debugmodel_gqa", debug(2, 4)},           // four queries a key-value head
      {"auto", without_rope_scaling(debug(2))},  // the run chooses its sizes
      {"134M", base_134m()},                     // the benchmarks' middle size
      {"1B", tied(llama3(2048, 16, 32, 8, 1.5, 1024))},
      {"3B", tied(llama3(3072, 28, 24, 8, 1.0, 1024))},
      {"7B", llama2(4096, 32, 32)},
      {"8B", llama3(4096, 32, 32, 8, 1.3, 1024)},
      {"13B", llama2(5120, 40, 40)},
      {"40B", llama3(8192, 44, 64, 8, 1.3, 4096)},  // 70B's layer, 44 of them: Meta published no 40B
      {"70B", llama3(8192, 80, 64, 8, 1.3, 4096)},
      {"405B", llama3(16384, 126, 128, 8, 1.2, 4096)},
  };
}

// Qwen3-MoE's layer: QK-norm, and the chosen experts' probabilities rescaled.
DecoderArgs mixture_of_experts(DecoderArgs args, std::int64_t hidden_dim, std::int64_t experts, std::int64_t top_k) {
  args.hidden_dim = hidden_dim;
  args.qk_norm = QkNorm::kEachHead;
  args.kinds[0].rope->scaling = {};
  args.moe = {.experts = experts, .top_k = top_k, .normalize = true, .balance_coefficient = 0.01};
  return args;
}

Sizes<DecoderArgs> moe_sizes() {
  return {
      {"debugmodel", mixture_of_experts(debug(6), 256, 8, 2)},
      {"debugmodel_tiny", mixture_of_experts(debug_tiny(), 32, 8, 2)},
  };
}

DecoderArgs qwen3_shape(std::int64_t dim, std::int64_t layers, std::int64_t heads, std::int64_t kv_heads, std::int64_t hidden_dim,
                        std::int64_t vocab_size = 151936) {
  return {.dim = dim,
          .layers = layers,
          .heads = heads,
          .kv_heads = kv_heads,
          .head_dim = 128,
          .hidden_dim = hidden_dim,
          .vocab_size = vocab_size,
          .norm_eps = 1e-6,
          .qk_norm = QkNorm::kEachHead,
          .kinds = {{.rope = ops::RopeOptions{.theta = 1e6}}}};
}

Sizes<DecoderArgs> qwen3_sizes() {
  return {
      {"debugmodel", tied(qwen3_shape(256, 8, 16, 8, 3072, /*vocab_size=*/2048))},
      {"0.6B", tied(qwen3_shape(1024, 28, 16, 8, 3072))},
      {"1.7B", tied(qwen3_shape(2048, 28, 16, 8, 6144))},
      {"4B", tied(qwen3_shape(2560, 36, 32, 8, 9728))},
      {"8B", qwen3_shape(4096, 36, 32, 8, 12288)},
      {"14B", qwen3_shape(5120, 40, 40, 8, 17408)},
      {"32B", qwen3_shape(5120, 64, 64, 8, 25600)},
      {"debugmodel_moe", mixture_of_experts(qwen3_shape(256, 8, 16, 8, 0, /*vocab_size=*/2048), 768, 64, 8)},
      {"30B-A3B", mixture_of_experts(qwen3_shape(2048, 48, 32, 4, 0), 768, 128, 8)},
  };
}

struct DeepseekSize {
  std::int64_t dim = 0;
  std::int64_t layers = 0;
  std::int64_t dense_layers = 1;
  std::int64_t heads = 16;
  std::int64_t hidden_dim = 0;
  std::int64_t vocab_size = 2048;
  std::int64_t rope_dim = 64;  // a third of a head
  LatentAttentionArgs latent = {.kv_rank = 512, .value_dim = 128, .mscale_all_dim = 0.7};
  MoeArgs moe = {};
};

DecoderArgs deepseek_v3(const DeepseekSize& size) {
  const ops::RopeOptions rope{.theta = 1e4, .scaling = ops::YarnScaling{.factor = 40}, .rotated = size.rope_dim};
  DecoderArgs args{.dim = size.dim,
                   .layers = size.layers,
                   .heads = size.heads,
                   .kv_heads = size.heads,
                   .head_dim = 3 * size.rope_dim,
                   .hidden_dim = size.hidden_dim,
                   .vocab_size = size.vocab_size,
                   .norm_eps = 1e-6,
                   .kinds = {{.rope = rope, .is_dense = true}, {.rope = rope}},
                   .kind_of_layer = std::vector<std::size_t>(size.layers, 1),
                   .moe = size.moe,
                   .latent = size.latent};
  std::fill_n(args.kind_of_layer.begin(), size.dense_layers, 0);
  args.moe.normalize = true;
  args.moe.normalize_eps = 1e-20;
  args.moe.score = RouterScore::kSigmoid;
  args.moe.has_choice_bias = true;
  args.moe.balances_by_bias = true;
  args.moe.shared = SharedExpert::kPlain;
  return args;
}

// torchtitan's, apart from the tiny one.
Sizes<DecoderArgs> deepseek_sizes() {
  return {
      {"debugmodel", deepseek_v3({.dim = 256,
                                  .layers = 6,
                                  .hidden_dim = 1024,
                                  .moe = {.experts = 8, .top_k = 3, .hidden_dim = 256, .shared_dim = 512}})},
      {"debugmodel_tiny", deepseek_v3({.dim = 32,
                                       .layers = 3,
                                       .heads = 2,
                                       .hidden_dim = 64,
                                       .rope_dim = 16,
                                       .latent = {.kv_rank = 32, .query_rank = 32, .value_dim = 32, .mscale_all_dim = 1},
                                       .moe = {.experts = 8,
                                               .top_k = 2,
                                               .hidden_dim = 32,
                                               .scale = 2.5,
                                               .shared_dim = 32,
                                               .groups = {.count = 4, .chosen = 2}}})},
      {"16B", deepseek_v3({.dim = 2048,
                           .layers = 27,
                           .hidden_dim = 10944,
                           .vocab_size = 102400,
                           .moe = {.experts = 64, .top_k = 6, .hidden_dim = 1408, .shared_dim = 2816}})},
      {"671B", deepseek_v3({.dim = 7168,
                            .layers = 61,
                            .dense_layers = 3,
                            .heads = 128,
                            .hidden_dim = 18432,
                            .vocab_size = 129280,
                            .latent = {.kv_rank = 512, .query_rank = 1536, .value_dim = 128, .mscale_all_dim = 1},
                            .moe = {.experts = 256,
                                    .top_k = 8,
                                    .hidden_dim = 2048,
                                    .scale = 2.5,
                                    .shared_dim = 2048,
                                    .groups = {.count = 8, .chosen = 4}}})},
  };
}

const Sizes<Gpt2Args>& gpt2_sizes() {
  static const Sizes<Gpt2Args> sizes = {
      {"debugmodel", {.dim = 128, .layers = 4, .heads = 4, .vocab_size = 2048}},
      {"debugmodel_tiny", {.dim = 32, .layers = 2, .heads = 2, .vocab_size = 2048}},
      {"124M", {.dim = 768, .layers = 12, .heads = 12}},
      {"350M", {.dim = 1024, .layers = 24, .heads = 16}},
      {"774M", {.dim = 1280, .layers = 36, .heads = 20}},
      {"1.5B", {.dim = 1600, .layers = 48, .heads = 25}},
  };
  return sizes;
}

template <class Args>
std::vector<std::string> names_of(const Sizes<Args>& sizes) {
  std::vector<std::string> names;
  for (const auto& [name, args] : sizes) {
    names.push_back(name);
  }
  return names;
}

// The arguments of the chosen size, with what both families may change.
template <class Args>
Args args_of(const Sizes<Args>& sizes, const ModelOptions& options) {
  const auto size = std::find_if(sizes.begin(), sizes.end(), [&](const auto& s) { return s.first == options.flavor; });
  if (size == sizes.end()) {
    fail_usage("model.flavor: {} has no size \"{}\"{}", options.family, options.flavor,
               did_you_mean(options.flavor, names_of(sizes)));
  }
  Args args = size->second;
  args.vocab_size = options.vocab_size > 0 ? options.vocab_size : args.vocab_size;
  args.max_seq_len = options.max_seq_len > 0 ? options.max_seq_len : args.max_seq_len;
  return args;
}

const Sizes<DecoderArgs>& decoder_sizes(const std::string& family) {
  static const std::map<std::string, Sizes<DecoderArgs>> sizes = {
      {"llama3", llama_sizes()}, {"qwen3", qwen3_sizes()}, {"qwen3_moe", moe_sizes()}, {"deepseek_v3", deepseek_sizes()}};
  if (!sizes.contains(family)) {
    fail_usage(
        "model.name: there is no model family \"{}\"{} (a model of your own works only in the program that defines it: "
        "docs/library.md)",
        family, did_you_mean(family, model_families()));
  }
  return sizes.at(family);
}

DecoderArgs decoder_args_of(const ModelOptions& options) {
  DecoderArgs args = args_of(decoder_sizes(options.family), options);
  args.depth_init = options.depth_init;
  args.qk_norm = options.qk_norm ? QkNorm::kEachHead : args.qk_norm;
  args.tied = options.tied.value_or(args.tied);
  return args;
}

Gpt2Args gpt2_args(const ModelOptions& options) {
  if (options.qk_norm) {
    fail_usage("the gpt2 family has no QK-norm: leave out model.qk_norm=true, or use model.name=llama3");
  }
  if (options.tied == false) {
    fail_usage("the gpt2 family always uses the embedding table as its output head: leave out model.tie_embeddings=false");
  }
  return args_of(gpt2_sizes(), options);
}

}  // namespace

std::unique_ptr<Model> build_model(const ModelArgs& args) {
  if (const auto* gpt2 = std::get_if<Gpt2Args>(&args)) {
    return std::make_unique<Gpt2>(*gpt2);
  }
  return std::make_unique<Decoder>(std::get<DecoderArgs>(args));
}

ModelArgs model_args(const ModelOptions& options) {
  if (options.family == "gpt2") {
    return gpt2_args(options);
  }
  return decoder_args_of(options);
}

std::vector<std::string> model_families() {
  return {"llama3", "gpt2", "qwen3_moe", "qwen3", "deepseek_v3"};
}

std::vector<std::string> model_sizes(const std::string& family) {
  return family == "gpt2" ? names_of(gpt2_sizes()) : names_of(decoder_sizes(family));
}

}  // namespace rhea
