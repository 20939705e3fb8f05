// A decoder of transformer layers whose families (Llama, Mistral, Qwen, Gemma, OLMo, SmolLM, Phi) differ in data only: RMSNorm,
// rotary positions, grouped-query attention and a gated feed-forward part.
//
// Touvron et al. 2023 (arXiv 2302.13971, 2307.09288), Llama 3: arXiv 2407.21783. Parameter names are torchtitan's.
#pragma once

#include "rhea/models/model.h"
#include "rhea/ops/gradient.h"
#include "rhea/ops/rotary_embedding.h"

#include <cstdint>
#include <optional>
#include <typeinfo>
#include <vector>

namespace rhea {

enum class QkNorm { kNone, kEachHead, kWhole };  // RMSNorm of queries and keys before the rotation
enum class Gate { kSilu, kGeluTanh };

// What layers of one model may differ in.
struct LayerKind {
  std::int64_t window = 0;                                    // tokens that a token sees, itself included; 0: all before it
  std::optional<ops::RopeOptions> rope = ops::RopeOptions{};  // none: the layer does not know positions
  bool operator==(const LayerKind&) const = default;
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
  bool operator==(const DecoderArgs&) const = default;
};

class Decoder : public Model {
 public:
  // Shapes only, on the meta device. Throws UsageError when the heads do not divide.
  explicit Decoder(const DecoderArgs& args);

  const DecoderArgs& args() const { return args_; }
  const Parameter& output_weight() const override { return *output_; }
  bool supports_positions() const override { return typeid(*this) == typeid(Decoder); }  // a subclass must opt in itself
  std::string why_unsupported(Parallelism kind) const override;

 protected:
  void begin_forward(const Context& context) override;
  ops::TiedEmbedding embed(const at::Tensor& tokens, const Context& context) override;
  at::Tensor run_layer(std::int64_t index, const at::Tensor& x, const Context& context) override;
  at::Tensor final_norm(const at::Tensor& x) const override { return norm(norm_, x); }
  const Parameter* lookup_table() const override { return args_.tied ? nullptr : tok_embeddings_; }

 private:
  // Norms that a family does not have are null.
  struct Layer {
    const LayerKind* kind;
    std::size_t rope;  // index into rope_
    const Parameter *attention_norm, *q_norm, *k_norm, *attention_norm_after, *ffn_norm, *ffn_norm_after;
    const Linear *wq, *wk, *wv, *wo, *w1, *w2, *w3;
  };
  struct RopeTables {
    at::Tensor cos, sin;  // of ops::rope_tables(), on the weights' device
  };

  Layer build_layer(std::int64_t index);
  void extend_rope_tables(std::int64_t positions);
  at::Tensor attention(std::int64_t index, const ops::Recomputable& x, const Context& context) const;
  at::Tensor feed_forward(const Layer& layer, const ops::Recomputable& x) const;
  ops::Recomputable norm(const Parameter* weight, const at::Tensor& x) const;

  DecoderArgs args_;
  Parameter* tok_embeddings_;
  std::vector<Layer> layers_;
  Parameter* norm_;
  Parameter* output_;
  std::vector<RopeTables> rope_;  // for each of args_.kinds
};

}  // namespace rhea
