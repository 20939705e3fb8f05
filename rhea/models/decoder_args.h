// The data that describes a Decoder. A model family is one way to fill it in.
#pragma once

#include "rhea/ops/experts/gated.h"
#include "rhea/ops/recurrent/delta_heads.h"
#include "rhea/ops/rotary_embedding.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace rhea {

using Gate = ops::GatedActivation;
enum class QkNorm { kNone, kEachHead, kWhole };          // RMSNorm of queries and keys before the rotation
enum class Mixer { kAttention, kShortConv, kDeltaNet };  // the block through which tokens see earlier ones

// What layers of one model may differ in.
struct LayerKind {
  std::int64_t window = 0;                                    // tokens that a token sees, itself included; 0: all before it
  std::optional<ops::RopeOptions> rope = ops::RopeOptions{};  // none: the layer does not know positions
  Mixer mixer = Mixer::kAttention;
  std::int64_t head_dim = 0, kv_heads = 0, hidden_dim = 0;  // 0: as in DecoderArgs
  bool shares_kv = false;         // reads the keys and values of the last layer with this window that has its own
  bool values_from_keys = false;  // has no value projection
  bool is_dense = false;          // has an MLP, although the model is a mixture of experts
  bool operator==(const LayerKind&) const = default;
};

// Multiplies queries by 1 + beta ln(1 + floor(position / period)).
struct QueryTemperature {
  double beta = 0;
  std::int64_t period = 0;
  bool operator==(const QueryTemperature&) const = default;
};

enum class RouterScore : std::uint8_t { kSoftmax, kSigmoid };

// The MLP that every token passes beside its experts. It has the layer's hidden_dim, unless it is kPlain.
enum class SharedExpert : std::uint8_t {
  kNone,
  kGated,     // by a sigmoid of its input
  kOwnNorms,  // it, the experts and the router each normalize the residual stream, and each expert has a learned scale
  kPlain,     // has MoeArgs::shared_dim
};

// Splits the experts into equal groups, and lets each token choose only within its best ones.
struct ExpertGroups {
  std::int64_t count = 1;
  std::int64_t chosen = 1;
  std::int64_t ranked_by = 2;  // a group's score is the sum of this many of its highest
  bool operator==(const ExpertGroups&) const = default;
};

// Multi-head latent attention. Keys and values come from one small vector per token. RoPE rotates neighbors among the last
// RopeOptions::rotated numbers of each head, and all heads share that part of the key.
struct LatentAttentionArgs {
  std::int64_t kv_rank = 0;     // 0: attention is ordinary
  std::int64_t query_rank = 0;  // 0: the queries have one projection
  std::int64_t value_dim = 0;   // of a head; at most head_dim
  double mscale_all_dim = 0;    // under YaRN, the scores are multiplied by (1 + 0.1 mscale_all_dim ln factor)^2
  bool operator==(const LatentAttentionArgs&) const = default;
};

// A mixture of experts in place of each MLP.
struct MoeArgs {
  std::int64_t experts = 0;  // 0: the model is dense
  std::int64_t top_k = 0;
  bool normalize = false;          // the probabilities of the chosen experts are rescaled to sum to 1
  double balance_coefficient = 0;  // of the load-balancing loss
  std::int64_t hidden_dim = 0;     // of an expert; 0: that of the layer
  RouterScore score = RouterScore::kSoftmax;
  bool has_choice_bias = false;  // is added to the scores to choose the experts, but not to their weights
  double normalize_eps = 0;      // is added to the sum that `normalize` divides by
  double scale = 1;              // of the chosen experts' weights
  SharedExpert shared = SharedExpert::kNone;
  std::int64_t shared_dim = 0;
  ExpertGroups groups = {};
  bool balances_by_bias = false;  // each step moves the choice bias against the experts' loads (Wang et al., arXiv 2408.15664)
  bool has_biases = false;        // the router and each layer of each expert
  bool operator==(const MoeArgs&) const = default;
};

struct DecoderArgs {
  std::int64_t dim = 4096;
  std::int64_t layers = 32;
  std::int64_t heads = 32;
  std::int64_t kv_heads = 32;
  std::int64_t head_dim = 128;
  std::int64_t hidden_dim = 11008;  // of the feed-forward part
  std::int64_t vocab_size = 128256;
  std::int64_t max_seq_len = 2048;
  bool tied = false;  // the head is the embedding table

  double norm_eps = 1e-5;
  double norm_offset = 0;   // added to the weight of each norm
  bool norm_before = true;  // of attention and feed-forward part
  bool norm_after = false;  // of what they return
  QkNorm qk_norm = QkNorm::kNone;
  bool qkv_bias = false;
  bool attention_out_bias = false;
  bool feed_forward_bias = false;
  Gate gate = Gate::kSilu;
  double embedding_scale = 1;
  double attention_scale = 0;  // of the scores; 0: head_dim^-1/2
  ops::RopeLayout rope_layout = ops::RopeLayout::kNeighbours;
  std::vector<LayerKind> kinds = {LayerKind{}};
  std::vector<std::size_t> kind_of_layer = {};  // index into kinds; empty: all layers are of the first

  bool depth_init = true;  // residual projections' std by the layer's own depth; else by the whole depth

  double residual_scale = 1;  // of each block's output
  double logits_divisor = 1;
  double logit_softcap = 0;  // logits become cap tanh(logits / cap); 0: no cap
  QueryTemperature query_temperature = {};
  bool attention_gate = false;     // wq also projects a sigmoid gate for the output; each head has its query, then its gate
  bool value_norm = false;         // RMSNorm of each head's values, without a weight
  bool layer_scale = false;        // each layer's output is multiplied by a parameter
  std::int64_t per_layer_dim = 0;  // of the embedding that each layer has of its own; 0: none
  std::int64_t conv_taps = 0;      // of the convolutions in kShortConv and kDeltaNet
  ops::DeltaHeads delta_net = {};
  MoeArgs moe = {};
  LatentAttentionArgs latent = {};
  bool attention_sinks = false;  // each head has a learned score that joins its softmax, and has no value
  bool operator==(const DecoderArgs&) const = default;

  [[nodiscard]] std::size_t kind_index(std::int64_t layer) const {
    return kind_of_layer.empty() ? 0 : kind_of_layer.at(static_cast<std::size_t>(layer));
  }
  [[nodiscard]] const LayerKind& kind(std::int64_t layer) const { return kinds.at(kind_index(layer)); }
  [[nodiscard]] std::int64_t head_dim_of(const LayerKind& kind) const { return kind.head_dim > 0 ? kind.head_dim : head_dim; }
  [[nodiscard]] std::int64_t kv_heads_of(const LayerKind& kind) const { return kind.kv_heads > 0 ? kind.kv_heads : kv_heads; }
  [[nodiscard]] std::int64_t hidden_dim_of(const LayerKind& kind) const {
    return kind.hidden_dim > 0 ? kind.hidden_dim : hidden_dim;
  }
  [[nodiscard]] bool has_experts(const LayerKind& kind) const { return moe.experts > 0 && !kind.is_dense; }
  [[nodiscard]] std::int64_t expert_dim_of(const LayerKind& kind) const {
    return moe.hidden_dim > 0 ? moe.hidden_dim : hidden_dim_of(kind);
  }
  [[nodiscard]] bool has_mixer(Mixer mixer) const;
  // Returns the layer whose keys and values this one reads. Throws UsageError if there is none.
  [[nodiscard]] std::int64_t kv_source(std::int64_t layer) const;
};

struct ModelShape;

// Throws UsageError for sizes that do not fit together.
ModelShape decoder_shape(const DecoderArgs& args);

}  // namespace rhea
