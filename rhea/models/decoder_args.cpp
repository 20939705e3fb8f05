#include "rhea/models/decoder_args.h"

#include "rhea/core/error.h"
#include "rhea/models/model.h"

#include <algorithm>

namespace rhea {
namespace {

void check_attention(const DecoderArgs& args, const LayerKind& kind) {
  if (const std::int64_t head_dim = args.head_dim_of(kind); head_dim < 2 || head_dim % 2 != 0) {
    fail_usage("RoPE requires an even head_dim, got {}", head_dim);
  }
  if (const std::int64_t kv_heads = args.kv_heads_of(kind); args.heads % kv_heads != 0) {
    fail_usage("the number of heads ({}) must be a multiple of the number of key-value heads ({})", args.heads, kv_heads);
  }
}

void check_delta_net(const ops::DeltaHeads& heads) {
  if (std::min({heads.key_heads, heads.value_heads, heads.key_dim, heads.value_dim}) < 1 ||
      heads.value_heads % heads.key_heads != 0) {
    fail_usage("a gated delta net needs positive sizes, and value heads ({}) that are a multiple of its key heads ({})",
               heads.value_heads, heads.key_heads);
  }
}

void check_latent_attention(const DecoderArgs& args, const LayerKind& kind) {
  const std::int64_t rotated = kind.rope ? kind.rope->rotated : 0;
  if (rotated < 2 || rotated % 2 != 0 || rotated >= args.head_dim) {
    fail_usage("latent attention rotates an even part of each head, got {} of {}", rotated, args.head_dim);
  }
  if (args.latent.value_dim < 1 || args.latent.value_dim > args.head_dim) {
    fail_usage("latent attention needs values of 1 to {} numbers per head, got {}", args.head_dim, args.latent.value_dim);
  }
  const bool has_additions = args.qk_norm != QkNorm::kNone || args.qkv_bias || args.attention_out_bias || args.attention_gate ||
                             args.value_norm || args.attention_scale != 0 || args.query_temperature.beta != 0 ||
                             args.attention_sinks;
  if (has_additions || args.kv_heads != args.heads || kind != LayerKind{.rope = kind.rope, .is_dense = kind.is_dense}) {
    fail_usage("latent attention takes no QK norm, bias, gate, sinks, window or grouped key-value heads");
  }
}

void check_experts(const MoeArgs& moe) {
  const ExpertGroups& groups = moe.groups;
  const bool is_even = groups.count >= 1 && moe.experts % groups.count == 0;
  if (!is_even || groups.chosen < 1 || groups.chosen > groups.count ||
      (groups.count > 1 && (groups.ranked_by < 1 || groups.ranked_by > moe.experts / groups.count))) {
    fail_usage("cannot split {} experts into {} groups of at least {} and choose {} of them", moe.experts, groups.count,
               groups.ranked_by, groups.chosen);
  }
  if (const std::int64_t eligible = moe.experts / groups.count * groups.chosen; moe.top_k < 1 || moe.top_k > eligible) {
    fail_usage("each token must use from 1 to {} experts, got {}", eligible, moe.top_k);
  }
  if (moe.balances_by_bias && !moe.has_choice_bias) {
    fail_usage("balancing the experts by a bias needs MoeArgs::has_choice_bias");
  }
}

void check_args(const DecoderArgs& args) {
  for (const LayerKind& kind : args.kinds) {
    if (args.latent.kv_rank > 0) {
      check_latent_attention(args, kind);
    } else if (kind.mixer == Mixer::kAttention) {
      check_attention(args, kind);
    } else if (args.conv_taps < 1) {
      fail_usage("a convolution needs at least one tap, got {}", args.conv_taps);
    }
  }
  if (args.has_mixer(Mixer::kDeltaNet)) {
    check_delta_net(args.delta_net);
  }
  if (args.moe.experts > 0) {
    check_experts(args.moe);
  }
  if (args.query_temperature.beta != 0 && args.query_temperature.period < 1) {
    fail_usage("the query temperature needs a positive period, got {}", args.query_temperature.period);
  }
}

// The values that backward needs of each token, apart from the block's input.
std::int64_t kept_by_mixer(const DecoderArgs& args, const LayerKind& kind) {
  if (kind.mixer == Mixer::kShortConv) {
    return 6 * args.dim;
  }
  if (kind.mixer == Mixer::kDeltaNet) {
    return args.delta_net.qkv_width() + 3 * args.delta_net.value_width();
  }
  const std::int64_t q_dim = args.heads * args.head_dim_of(kind);
  const std::int64_t kv_dim = kind.shares_kv ? 0 : args.kv_heads_of(kind) * args.head_dim_of(kind);
  return 2 * (q_dim + kv_dim) + (args.qk_norm != QkNorm::kNone ? q_dim + kv_dim : 0) + (args.value_norm ? kv_dim : 0) +
         (args.attention_gate ? 3 * q_dim : 0) + args.latent.kv_rank + args.latent.query_rank;
}

// The hidden units that a token passes in an MLP and in its experts.
std::int64_t active_hidden_dim(const DecoderArgs& args, const LayerKind& kind) {
  if (args.has_experts(kind) && args.moe.shared == SharedExpert::kPlain) {
    return args.moe.shared_dim + (args.moe.top_k * args.expert_dim_of(kind));
  }
  const bool has_mlp = !args.has_experts(kind) || args.moe.shared != SharedExpert::kNone;
  return (has_mlp ? args.hidden_dim_of(kind) : 0) + (args.has_experts(kind) ? args.moe.top_k * args.expert_dim_of(kind) : 0);
}

std::int64_t kept_by_layer(const DecoderArgs& args, const LayerKind& kind) {
  std::int64_t feed_forward = (args.gate == Gate::kGeluTanh ? 4 : 2) * active_hidden_dim(args, kind);
  if (args.has_experts(kind)) {
    feed_forward += (args.moe.top_k * args.dim) + args.moe.experts + (args.moe.shared != SharedExpert::kNone ? 2 * args.dim : 0);
  }
  const std::int64_t inputs = (2 + (args.norm_before && args.norm_after ? 2 : 0) + (args.layer_scale ? 1 : 0)) * args.dim;
  const std::int64_t per_layer = args.per_layer_dim > 0 ? 2 * args.dim + 5 * args.per_layer_dim : 0;
  return inputs + kept_by_mixer(args, kind) + feed_forward + per_layer;
}

}  // namespace

bool DecoderArgs::has_mixer(Mixer mixer) const {
  return std::ranges::find(kinds, mixer, &LayerKind::mixer) != kinds.end();
}

std::int64_t DecoderArgs::kv_source(std::int64_t layer) const {
  const LayerKind& own = kind(layer);
  for (std::int64_t source = layer; source >= 0; --source) {
    const LayerKind& other = kind(source);
    if (other.mixer == own.mixer && !other.shares_kv && other.window == own.window && head_dim_of(other) == head_dim_of(own)) {
      return source;
    }
  }
  fail_usage("layer {} shares keys and values, but no earlier layer of its kind has any", layer);
}

ModelShape decoder_shape(const DecoderArgs& args) {
  check_args(args);
  std::int64_t hidden_dim = 0, kept = 0, attention_width = 0, kv_width = 0;
  for (std::int64_t layer = 0; layer < args.layers; ++layer) {
    const LayerKind& kind = args.kind(layer);
    hidden_dim = std::max(hidden_dim, active_hidden_dim(args, kind));
    kept += kept_by_layer(args, kind);
    if (kind.mixer == Mixer::kAttention) {
      attention_width += args.heads * args.head_dim_of(kind);
      kv_width += kind.shares_kv ? 0 : args.kv_heads_of(kind) * args.head_dim_of(kind);
    }
  }
  return {.dim = args.dim,
          .layers = args.layers,
          .heads = args.heads,
          .kv_heads = args.kv_heads,
          .head_dim = args.head_dim,
          .hidden_dim = hidden_dim,
          .vocab_size = args.vocab_size,
          .max_seq_len = args.max_seq_len,
          .tied = args.tied,
          .gated = true,
          .qk_norm = args.qk_norm != QkNorm::kNone,
          .is_recurrent = args.has_mixer(Mixer::kShortConv) || args.has_mixer(Mixer::kDeltaNet),
          .has_auxiliary_loss = args.moe.balance_coefficient > 0 || args.moe.balances_by_bias,
          .attention_width = attention_width,
          .kv_width = kv_width,
          .kept_by_layer = kept / std::max<std::int64_t>(args.layers, 1),
          // Gemma and Granite, Qwen3.5, and gpt-oss.
          .overflows_float16 = args.embedding_scale > 1 || args.has_mixer(Mixer::kDeltaNet) || args.gate == Gate::kClampedSilu};
}

}  // namespace rhea
