#include "rhea/models/llama/llama.h"
#include "rhea/core/did_you_mean.h"
#include "rhea/core/error.h"
#include "rhea/models/build_model.h"

#include <algorithm>
#include <array>

namespace rhea {

namespace {

// DecoderArgs keeps only the resulting FFN width, but callers of llama_size() may change `dim` afterwards.
struct FfnRule {
  std::string_view flavor;
  double multiplier = 1.0;
  std::int64_t multiple_of = 256;
};
constexpr auto kFfnRules = std::to_array<FfnRule>({{"debugmodel"},
                                                   {"debugmodel_2l"},
                                                   {"debugmodel_gqa"},
                                                   {"134M"},
                                                   {"1B", 1.5, 1024},
                                                   {"3B", 1.0, 1024},
                                                   {"7B"},
                                                   {"8B", 1.3, 1024},
                                                   {"13B"},
                                                   {"40B", 1.3, 4096},
                                                   {"70B", 1.3, 4096},
                                                   {"405B", 1.2, 4096}});

DecoderArgs to_decoder_args(const LlamaArgs& args) {
  if (args.heads <= 0 || args.dim % args.heads != 0) {
    fail_usage("llama: dim = {} is not a multiple of heads = {}", args.dim, args.heads);
  }
  ops::RopeOptions rope{.theta = args.rope_theta};
  if (args.rope_scaling) {
    rope.scaling = *args.rope_scaling;
  }
  return {.dim = args.dim,
          .layers = args.layers,
          .heads = args.heads,
          .kv_heads = args.kv_heads,
          .head_dim = args.head_dim(),
          .hidden_dim = args.ffn_hidden_dim(),
          .vocab_size = args.vocab_size,
          .max_seq_len = args.max_seq_len,
          .tied = args.tied,
          .norm_eps = args.norm_eps,
          .qk_norm = args.qk_norm ? QkNorm::kEachHead : QkNorm::kNone,
          .kinds = {{.rope = rope}},
          .depth_init = args.depth_init};
}

}  // namespace

std::int64_t LlamaArgs::ffn_hidden_dim() const {
  const std::int64_t two_thirds = 2 * (4 * dim) / 3;
  const auto hidden = static_cast<std::int64_t>(ffn_dim_multiplier * static_cast<double>(two_thirds));
  return (hidden + multiple_of - 1) / multiple_of * multiple_of;
}

LlamaArgs llama_size(std::string_view flavor) {
  const auto rule = std::ranges::find(kFfnRules, flavor, &FfnRule::flavor);
  if (rule == kFfnRules.end()) {
    fail_usage("model.flavor: llama3 has no size \"{}\"{}", flavor, did_you_mean(flavor, llama_sizes()));
  }
  const auto args = std::get<DecoderArgs>(model_args({.family = "llama3", .flavor = std::string(flavor)}));
  const ops::RopeOptions& rope = *args.kinds.front().rope;
  const auto* scaling = std::get_if<ops::Llama3Scaling>(&rope.scaling);
  return {.dim = args.dim,
          .layers = args.layers,
          .heads = args.heads,
          .kv_heads = args.kv_heads,
          .vocab_size = args.vocab_size,
          .ffn_dim_multiplier = rule->multiplier,
          .multiple_of = rule->multiple_of,
          .rope_theta = rope.theta,
          .rope_scaling = scaling != nullptr ? std::optional(*scaling) : std::nullopt,
          .tied = args.tied};
}

std::vector<std::string> llama_sizes() {
  std::vector<std::string> names;
  for (const FfnRule& rule : kFfnRules) {
    names.emplace_back(rule.flavor);
  }
  return names;
}

Llama::Llama(const LlamaArgs& args) : Decoder(to_decoder_args(args)), llama_args_(args) {}

}  // namespace rhea
