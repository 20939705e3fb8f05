#include "rhea/pretrained/families/families.h"
#include "rhea/pretrained/gguf/gguf_families.h"

#include <algorithm>
#include <cmath>

namespace rhea {
namespace {

// Adds keys under the architecture's prefix.
struct ArchitectureWriter {
  GgufWriter* writer;
  std::string_view architecture;

  template <class Value>
  void add(std::string_view name, const Value& value) const {
    writer->add(fmt::format("{}.{}", architecture, name), value);
  }
  void count(std::string_view name, std::int64_t number) const { add(name, static_cast<std::uint32_t>(number)); }
};

void add_granite(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.add("attention.scale",
          args.attention_scale == 0 ? 1 / std::sqrt(static_cast<double>(args.head_dim)) : args.attention_scale);
  out.add("embedding_scale", args.embedding_scale);
  out.add("residual_scale", args.residual_scale);
  out.add("logit_scale", args.logits_divisor);
}

// Ollama reads the same numbers under other names.
void add_mistral3(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.add("attention.temperature_scale", args.query_temperature.beta);
  out.add("rope.scaling_beta", args.query_temperature.beta);
  const ops::RopeOptions rope = first_rope(args);
  if (!std::holds_alternative<ops::YarnScaling>(rope.scaling)) {
    out.count("rope.scaling.original_context_length", args.query_temperature.period);
  } else if (rope.magnitude == 1) {
    for (const char* name : {"rope.scaling.yarn_log_multiplier", "rope.scaling.mscale", "rope.scaling.mscale_all_dim"}) {
      out.add(name, 1.0);
    }
  }
}

void add_qwen35(const ArchitectureWriter& out, const DecoderArgs& args) {
  const ops::DeltaHeads& heads = args.delta_net;
  if (heads.key_dim != heads.value_dim) {
    fail("llama.cpp needs gated delta nets whose keys and values have the same size, not {} and {}", heads.key_dim,
         heads.value_dim);
  }
  out.count("ssm.conv_kernel", args.conv_taps);
  out.count("ssm.group_count", heads.key_heads);
  out.count("ssm.time_step_rank", heads.value_heads);
  out.count("ssm.state_size", heads.key_dim);
  out.count("ssm.inner_size", heads.value_width());
  std::int64_t interval = 1;
  while (interval <= args.layers && args.kind(interval - 1).mixer != Mixer::kAttention) {
    ++interval;
  }
  out.count("full_attention_interval", interval);
  const std::int64_t rotated = first_rope(args).rotated;
  const auto pairs = static_cast<std::int32_t>((rotated > 0 ? rotated : args.head_dim) / 2);
  out.add("rope.dimension_sections", std::vector<std::int32_t>{(pairs + 2) / 3, (pairs + 1) / 3, pairs / 3, 0});
}

void add_gemma4(const ArchitectureWriter& out, const DecoderArgs& args) {
  std::vector<bool> has_window;
  std::int64_t shared = 0;
  for (std::int64_t i = 0; i < args.layers; ++i) {
    has_window.push_back(args.kind(i).window > 0);
    shared += args.kind(i).shares_kv ? 1 : 0;
  }
  out.add("attention.sliding_window_pattern", has_window);
  out.count("attention.shared_kv_layers", shared);
  out.count("embedding_length_per_layer_input", args.per_layer_dim);
  for (const char* name : {"attention.key_length_swa", "attention.value_length_swa", "rope.dimension_count_swa"}) {
    out.count(name, args.head_dim);
  }
  if (args.logit_softcap > 0) {
    out.add("final_logit_softcapping", args.logit_softcap);
  }
}

void add_experts(const ArchitectureWriter& out, const DecoderArgs& args) {
  out.count("expert_count", args.moe.experts);
  out.count("expert_used_count", args.moe.top_k);
  out.count("expert_feed_forward_length", args.hidden_dim);
}

}  // namespace

std::string_view family_architecture(const DecoderArgs& args) {
  switch (decoder_family(args)) {
    case DecoderFamily::kGranite: return "granite";
    case DecoderFamily::kMinistral3: return "mistral3";
    case DecoderFamily::kLfm2: return "lfm2";
    case DecoderFamily::kQwen35: return "qwen35";
    case DecoderFamily::kGemma4: return "gemma4";
    case DecoderFamily::kMixtral: return "llama";
    case DecoderFamily::kQwen3Moe: return "qwen3moe";
    case DecoderFamily::kOlmoe: return "olmoe";
    default: return {};
  }
}

void add_family_settings(GgufWriter& writer, const DecoderArgs& args, std::string_view architecture) {
  const ArchitectureWriter out{.writer = &writer, .architecture = architecture};
  switch (decoder_family(args)) {
    case DecoderFamily::kGranite: add_granite(out, args); break;
    case DecoderFamily::kMinistral3: add_mistral3(out, args); break;
    case DecoderFamily::kLfm2: out.count("shortconv.l_cache", args.conv_taps); break;
    case DecoderFamily::kQwen35: add_qwen35(out, args); break;
    case DecoderFamily::kGemma4: add_gemma4(out, args); break;
    case DecoderFamily::kOther: break;
    default: add_experts(out, args);
  }
}

}  // namespace rhea
