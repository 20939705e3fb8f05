#include "rhea/pretrained/gguf/gguf_metadata.h"

#include "rhea/pretrained/layer_kinds.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <variant>

namespace rhea {
namespace {

// The positions of layers that see the whole text, or of all layers.
const LayerKind& main_kind(const DecoderArgs& args) {
  const auto found = std::ranges::find_if(args.kinds, [](const LayerKind& kind) { return kind.rope && kind.window == 0; });
  return found == args.kinds.end() ? args.kinds.front() : *found;
}

std::vector<float> to_floats(const std::vector<double>& numbers) {
  return {numbers.begin(), numbers.end()};
}

// Llama 3.1's rule, pair by pair.
std::vector<float> llama3_factors(const ops::Llama3Scaling& scaling, const ops::RopeOptions& rope, std::int64_t head_dim) {
  const std::int64_t rotated = rope.rotated > 0 ? rope.rotated : head_dim;
  const auto original = static_cast<double>(scaling.original_max_position);
  std::vector<float> factors;
  for (std::int64_t i = 0; i < rotated; i += 2) {
    const double wavelength = 2 * std::numbers::pi * std::pow(rope.theta, static_cast<double>(i) / static_cast<double>(rotated));
    const double kept = std::clamp(
        (original / wavelength - scaling.low_freq_factor) / (scaling.high_freq_factor - scaling.low_freq_factor), 0.0, 1.0);
    factors.push_back(static_cast<float>(1 / ((1 - kept) / scaling.factor + kept)));
  }
  return factors;
}

// Returns the factors if a file holds them as LongRoPE's two lists; null if there are none, or if rope_freqs says it all.
const ops::FactorScaling* long_rope_factors(const ops::RopeOptions& rope) {
  const auto* factors = std::get_if<ops::FactorScaling>(&rope.scaling);
  if (factors == nullptr) {
    return nullptr;
  }
  const bool is_plain = factors->short_factors == factors->long_factors && rope.magnitude == 1 && rope.rotated == 0;
  return is_plain ? nullptr : factors;
}

void add_rope_scaling(const ArchitectureWriter& out, const ops::RopeOptions& rope) {
  if (const auto* linear = std::get_if<ops::LinearScaling>(&rope.scaling)) {
    out.add("rope.scaling.type", "linear");
    out.add("rope.scaling.factor", linear->factor);
  } else if (const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling)) {
    out.add("rope.scaling.type", "yarn");
    out.add("rope.scaling.factor", yarn->factor);
    if (yarn->original_max_position > 0) {
      out.count("rope.scaling.original_context_length", yarn->original_max_position);
    }
    out.add("rope.scaling.yarn_beta_fast", yarn->beta_fast);
    out.add("rope.scaling.yarn_beta_slow", yarn->beta_slow);
  } else if (const auto* factors = long_rope_factors(rope)) {
    out.add("rope.scaling.original_context_length", static_cast<std::uint32_t>(factors->original_max_position));
    out.add("rope.scaling.attn_factor", rope.magnitude);
  }
}

// Adds one number, or a list where the layers differ.
template <class SizeOf>
void add_per_layer(const ArchitectureWriter& out, std::string_view key, const DecoderArgs& args, const SizeOf& size_of) {
  std::vector<std::int32_t> sizes(args.layers);
  for (std::int64_t i = 0; i < args.layers; ++i) {
    sizes[i] = static_cast<std::int32_t>(size_of(args.kind(i)));
  }
  if (std::ranges::count(sizes, sizes.front()) == args.layers) {
    out.add(key, static_cast<std::uint32_t>(sizes.front()));
  } else {
    out.add(key, sizes);
  }
}

// Of latent attention, llama.cpp caches the latent vector as one head.
void add_cached_heads(const ArchitectureWriter& out, const DecoderArgs& args) {
  if (args.latent.kv_rank > 0) {
    out.count("attention.head_count_kv", 1);
    out.count("attention.key_length", args.latent.kv_rank + first_rope(args).rotated);
    out.count("attention.value_length", args.latent.kv_rank);
    return;
  }
  add_per_layer(out, "attention.head_count_kv", args,
                [&](const LayerKind& kind) { return kind.mixer == Mixer::kShortConv ? 0 : args.kv_heads_of(kind); });
  out.count("attention.key_length", args.head_dim_of(main_kind(args)));
  out.count("attention.value_length", args.head_dim_of(main_kind(args)));
}

// With numbers as a file keeps them, and each rule in the one form in which it is read.
DecoderArgs as_stored(DecoderArgs args) {
  const auto round = [](double& x) { x = static_cast<float>(x); };
  const double plain_scale = std::pow(static_cast<double>(args.head_dim), -0.5);
  args.attention_scale = args.attention_scale == 0 ? plain_scale : args.attention_scale;
  round(args.attention_scale);
  round(args.norm_eps);
  for (double* number :
       {&args.embedding_scale, &args.residual_scale, &args.logits_divisor, &args.logit_softcap, &args.query_temperature.beta}) {
    round(*number);
  }
  for (LayerKind& kind : args.kinds) {
    kind.window = kind.window >= args.max_seq_len ? 0 : kind.window;  // it masks nothing
    if (kind.rope) {
      round(kind.rope->theta);
      round(kind.rope->magnitude);
      if (auto* linear = std::get_if<ops::LinearScaling>(&kind.rope->scaling)) {
        round(linear->factor);
      } else if (auto* yarn = std::get_if<ops::YarnScaling>(&kind.rope->scaling)) {
        round(yarn->factor);
        round(yarn->beta_fast);
        round(yarn->beta_slow);
      } else if (const auto* llama3 = std::get_if<ops::Llama3Scaling>(&kind.rope->scaling)) {
        const std::vector<float> factors = llama3_factors(*llama3, *kind.rope, args.head_dim);
        kind.rope->scaling = ops::FactorScaling{{factors.begin(), factors.end()}, {factors.begin(), factors.end()}, 0};
      } else if (auto* factors = std::get_if<ops::FactorScaling>(&kind.rope->scaling)) {
        std::ranges::for_each(factors->short_factors, round);
        std::ranges::for_each(factors->long_factors, round);
        factors->original_max_position = factors->short_factors == factors->long_factors ? 0 : factors->original_max_position;
      }
    }
  }
  reset_unstored_args(args);
  round(args.moe.scale);
  return args;
}

Gpt2Args as_stored(Gpt2Args args) {
  args.norm_eps = static_cast<float>(args.norm_eps);
  return args;
}

}  // namespace

std::map<std::string, std::vector<float>> rope_factors(const DecoderArgs& args) {
  const auto& rope = main_kind(args).rope;
  if (!rope) {
    return {};
  }
  if (const auto* llama3 = std::get_if<ops::Llama3Scaling>(&rope->scaling)) {
    return {{"rope_freqs.weight", llama3_factors(*llama3, *rope, args.head_dim)}};
  }
  if (const auto* factors = std::get_if<ops::FactorScaling>(&rope->scaling)) {
    if (long_rope_factors(*rope) == nullptr) {
      return {{"rope_freqs.weight", to_floats(factors->long_factors)}};
    }
    return {{"rope_factors_long.weight", to_floats(factors->long_factors)},
            {"rope_factors_short.weight", to_floats(factors->short_factors)}};
  }
  return {};
}

void add_decoder_settings(const ArchitectureWriter& out, const DecoderArgs& args, bool has_two_ropes) {
  out.count("vocab_size", args.vocab_size);
  out.count("context_length", args.max_seq_len);
  out.count("embedding_length", args.dim);
  out.count("block_count", args.layers);
  add_per_layer(out, "feed_forward_length", args, [&](const LayerKind& kind) { return args.hidden_dim_of(kind); });
  out.count("attention.head_count", args.heads);
  add_cached_heads(out, args);
  const std::int64_t head_dim = args.head_dim_of(main_kind(args));
  out.add("attention.layer_norm_rms_epsilon", args.norm_eps);
  if (const std::int64_t window = largest_window(args); window > 0) {
    out.count("attention.sliding_window", window);
  }
  if (has_two_ropes) {
    const auto windowed = std::ranges::find_if(args.kinds, [](const LayerKind& kind) { return kind.rope && kind.window > 0; });
    const LayerKind& kind = windowed == args.kinds.end() ? main_kind(args) : *windowed;
    out.add("rope.freq_base_swa", kind.rope.value_or(ops::RopeOptions()).theta);
  }
  if (const auto& rope = main_kind(args).rope) {
    out.count("rope.dimension_count", rope->rotated > 0 ? rope->rotated : head_dim);
    out.add("rope.freq_base", rope->theta);
    add_rope_scaling(out, *rope);
  }
}

bool is_same_model(const ModelArgs& written, const ModelArgs& read) {
  const auto stored = [](const auto& args) { return ModelArgs(as_stored(args)); };
  return std::visit(stored, written) == std::visit(stored, read);
}

}  // namespace rhea
