#include "rhea/models/blocks/per_layer_embedding.h"

#include "rhea/models/blocks/handover.h"
#include "rhea/ops/activation.h"

#include <ATen/TensorOperators.h>

#include <cmath>
#include <numbers>

namespace rhea {

PerLayerEmbedding::PerLayerEmbedding(const LayerBuilder& builder) : layer_(builder.layer()) {
  const DecoderArgs& args = builder.args();
  const std::int64_t dim = args.dim, width = args.per_layer_dim;
  if (layer_ == 0) {
    const LayerBuilder common = builder.unprefixed();
    Parameter& table =
        common.parameter("per_layer_embeddings.weight", {args.vocab_size, args.layers * width}, LayerBuilder::inner_init());
    table.active_fraction = 0;
    table_ = &table;
    model_projection_ =
        &common.linear("per_layer_model_projection", TensorSplit::kNone, args.layers * width, dim, LayerBuilder::inner_init());
    projection_norm_ = common.norm("per_layer_norm", width);
  }
  gate_ = &builder.linear("per_layer.gate", TensorSplit::kNone, width, dim, LayerBuilder::inner_init());
  projection_ = &builder.linear("per_layer.projection", TensorSplit::kNone, dim, width, builder.residual_init());
  norm_ = builder.norm("per_layer.norm", dim);
}

at::Tensor PerLayerEmbedding::embed(const at::Tensor& x, const Model::Context& context) const {
  const Handover::Key key{Handover::Kind::kLayerInputs, 0};
  if (layer_ == 0) {
    const std::int64_t width = gate_->weight->shape[0];
    const at::Tensor rows = ops::embedding(context.tokens, table_->weight(), x.scalar_type()).unflatten(-1, {-1, width});
    const at::Tensor projected = (*model_projection_)(x) / std::sqrt(static_cast<double>(x.size(-1)));
    const at::Tensor sum = projection_norm_(projected.view(rows.sizes())).tensor + rows * std::sqrt(static_cast<double>(width));
    context.handover->offer(key, (sum / std::numbers::sqrt2).unbind(2));
  }
  return context.handover->read(key)[layer_];
}

at::Tensor PerLayerEmbedding::operator()(const at::Tensor& hidden, const at::Tensor& embedding) const {
  return norm_((*projection_)(ops::gelu_tanh((*gate_)(hidden)).tensor * embedding));
}

}  // namespace rhea
