// The per-layer embeddings of Gemma 4: each layer gates an embedding of its own into the hidden states.
#pragma once

#include "rhea/models/blocks/block.h"

namespace rhea {

class PerLayerEmbedding {
 public:
  // The first layer also gets the parameters that all layers have in common.
  explicit PerLayerEmbedding(const LayerBuilder& builder);

  // Returns this layer's embedding [batch, seq, per_layer_dim]. x is the layer's input; the first layer computes all embeddings.
  [[nodiscard]] at::Tensor embed(const at::Tensor& x, const Model::Context& context) const;

  // Returns what is added to the hidden states.
  at::Tensor operator()(const at::Tensor& hidden, const at::Tensor& embedding) const;

 private:
  std::int64_t layer_;
  const Parameter* table_ = nullptr;
  const Linear *model_projection_ = nullptr, *gate_ = nullptr, *projection_ = nullptr;
  RmsNorm projection_norm_, norm_;
};

}  // namespace rhea
