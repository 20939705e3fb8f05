#include "rhea/pretrained/gguf/gguf_metadata.h"

#include "rhea/pretrained/gguf/gguf_families.h"
#include "rhea/pretrained/hf/decoder_config.h"
#include "rhea/pretrained/hf/hf_folder.h"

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

std::int64_t largest_window(const DecoderArgs& args) {
  return std::ranges::max(args.kinds, {}, &LayerKind::window).window;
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

void add_rope_scaling(GgufWriter& writer, const std::string& prefix, const ops::RopeOptions& rope) {
  const auto add = [&](std::string_view type, double factor, std::int64_t original) {
    writer.add(prefix + "rope.scaling.type", type);
    writer.add(prefix + "rope.scaling.factor", factor);
    if (original > 0) {
      writer.add(prefix + "rope.scaling.original_context_length", static_cast<std::uint32_t>(original));
    }
  };
  if (const auto* linear = std::get_if<ops::LinearScaling>(&rope.scaling)) {
    add("linear", linear->factor, 0);
  } else if (const auto* yarn = std::get_if<ops::YarnScaling>(&rope.scaling)) {
    add("yarn", yarn->factor, yarn->original_max_position);
    writer.add(prefix + "rope.scaling.yarn_beta_fast", yarn->beta_fast);
    writer.add(prefix + "rope.scaling.yarn_beta_slow", yarn->beta_slow);
  } else if (const auto* factors = std::get_if<ops::FactorScaling>(&rope.scaling);
             factors != nullptr && factors->short_factors != factors->long_factors) {
    writer.add(prefix + "rope.scaling.original_context_length", static_cast<std::uint32_t>(factors->original_max_position));
    writer.add(prefix + "rope.scaling.attn_factor", rope.magnitude);
  }
}

// Adds one number, or a list where the layers differ.
template <class SizeOf>
void add_per_layer(GgufWriter& writer, const std::string& key, const DecoderArgs& args, const SizeOf& size_of) {
  std::vector<std::int32_t> sizes(args.layers);
  for (std::int64_t i = 0; i < args.layers; ++i) {
    sizes[i] = static_cast<std::int32_t>(size_of(args.kind(i)));
  }
  if (std::ranges::count(sizes, sizes.front()) == args.layers) {
    writer.add(key, static_cast<std::uint32_t>(sizes.front()));
  } else {
    writer.add(key, sizes);
  }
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
  const DecoderArgs rounded = args;
  set_layer_kinds(args,
                  [&](std::size_t i) { return rounded.kinds[rounded.kind_of_layer.empty() ? 0 : rounded.kind_of_layer[i]]; });
  args.rope_layout = ops::RopeLayout::kHalves;
  args.depth_init = true;
  args.delta_net.tiled = false;
  args.moe.balance_coefficient = 0;
  return args;
}

}  // namespace

std::string_view architecture_of(const DecoderArgs& args) {
  if (const std::string_view architecture = family_architecture(args); !architecture.empty()) {
    return architecture;
  }
  const auto& rope = main_kind(args).rope;
  const auto* factors = rope ? std::get_if<ops::FactorScaling>(&rope->scaling) : nullptr;
  if (args.norm_offset != 0) {
    return "gemma3";
  }
  if (args.norm_after) {
    return "olmo2";
  }
  if (args.qk_norm != QkNorm::kNone) {
    return "qwen3";
  }
  if (std::ranges::any_of(args.kinds, [](const LayerKind& kind) { return !kind.rope; })) {
    return "smollm3";
  }
  if ((rope && rope->rotated != 0) || (factors != nullptr && factors->short_factors != factors->long_factors)) {
    return "phi3";
  }
  return args.qkv_bias && !args.attention_out_bias ? "qwen2" : "llama";
}

std::string_view exported_architecture(const Pretrained& source, const DecoderArgs& args) {
  const std::string_view architecture = architecture_of(args);
  if (architecture != "llama") {
    return architecture;
  }
  const bool is_fused =
      source.config.empty()
          ? source.weights && source.weights->name_in_file("layers.0.attention.wq.weight").find("qkv") != std::string::npos
          : fusion_of(source) == Fusion::kPhi3;
  return is_fused ? "phi3" : architecture;
}

ops::RopeLayout rope_layout_of(std::string_view architecture) {
  const bool pairs_neighbours =
      architecture == "llama" || architecture == "smollm3" || architecture == "granite" || architecture == "mistral3";
  return pairs_neighbours ? ops::RopeLayout::kNeighbours : ops::RopeLayout::kHalves;
}

std::map<std::string, std::vector<float>> rope_factors(const DecoderArgs& args) {
  const auto& rope = main_kind(args).rope;
  if (!rope) {
    return {};
  }
  if (const auto* llama3 = std::get_if<ops::Llama3Scaling>(&rope->scaling)) {
    return {{"rope_freqs.weight", llama3_factors(*llama3, *rope, args.head_dim)}};
  }
  if (const auto* factors = std::get_if<ops::FactorScaling>(&rope->scaling)) {
    if (factors->short_factors == factors->long_factors) {
      return {{"rope_freqs.weight", to_floats(factors->long_factors)}};
    }
    return {{"rope_factors_long.weight", to_floats(factors->long_factors)},
            {"rope_factors_short.weight", to_floats(factors->short_factors)}};
  }
  return {};
}

void add_architecture(GgufWriter& writer, const DecoderArgs& args) {
  add_architecture(writer, args, architecture_of(args));
}

void add_architecture(GgufWriter& writer, const DecoderArgs& args, std::string_view architecture) {
  const std::string prefix = fmt::format("{}.", architecture);
  writer.add("general.architecture", architecture);
  const auto count = [&](std::string_view name, std::int64_t number) {
    writer.add(prefix + std::string(name), static_cast<std::uint32_t>(number));
  };
  count("vocab_size", args.vocab_size);
  count("context_length", args.max_seq_len);
  count("embedding_length", args.dim);
  count("block_count", args.layers);
  add_per_layer(writer, prefix + "feed_forward_length", args, [&](const LayerKind& kind) { return args.hidden_dim_of(kind); });
  count("attention.head_count", args.heads);
  add_per_layer(writer, prefix + "attention.head_count_kv", args,
                [&](const LayerKind& kind) { return kind.mixer == Mixer::kShortConv ? 0 : args.kv_heads_of(kind); });
  const std::int64_t head_dim = args.head_dim_of(main_kind(args));
  count("attention.key_length", head_dim);
  count("attention.value_length", head_dim);
  writer.add(prefix + "attention.layer_norm_rms_epsilon", args.norm_eps);
  if (const std::int64_t window = largest_window(args); window > 0) {
    count("attention.sliding_window", window);
  }
  if (architecture == "gemma3" || architecture == "gemma4") {
    const auto windowed = std::ranges::find_if(args.kinds, [](const LayerKind& kind) { return kind.rope && kind.window > 0; });
    writer.add(prefix + "rope.freq_base_swa", (windowed == args.kinds.end() ? main_kind(args) : *windowed).rope->theta);
  }
  if (const auto& rope = main_kind(args).rope) {
    count("rope.dimension_count", rope->rotated > 0 ? rope->rotated : head_dim);
    writer.add(prefix + "rope.freq_base", rope->theta);
    add_rope_scaling(writer, prefix, *rope);
  }
  add_family_settings(writer, args, architecture);
}

bool is_same_model(DecoderArgs written, DecoderArgs read) {
  return as_stored(std::move(written)) == as_stored(std::move(read));
}

}  // namespace rhea
