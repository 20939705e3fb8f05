// The gated MLP: w2(activation(w1 x) w3 x).
#include "rhea/models/blocks/block.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/experts/gated.h"

#include <ATen/TensorOperators.h>

namespace rhea {

ops::Recomputable apply_gate(Gate activation, const at::Tensor& gate, const at::Tensor& up) {
  if (activation == Gate::kClampedSilu) {
    return ops::clamped_swiglu(gate, up);
  }
  return activation == Gate::kSilu ? ops::swiglu(gate, up) : ops::Recomputable(ops::gelu_tanh(gate).tensor * up);
}

DecoderBlock build_mlp(const LayerBuilder& builder) {
  return build_named_mlp(builder, "feed_forward", builder.args().hidden_dim_of(builder.kind()));
}

DecoderBlock build_named_mlp(const LayerBuilder& builder, const std::string& name, std::int64_t hidden_dim) {
  const DecoderArgs& args = builder.args();
  const std::int64_t dim = args.dim;
  const bool has_bias = args.feed_forward_bias;
  const Linear& w1 =
      builder.linear(name + ".w1", TensorSplit::kColumnwise, hidden_dim, dim, LayerBuilder::inner_init(), has_bias);
  const Linear& w2 = builder.linear(name + ".w2", TensorSplit::kRowwise, dim, hidden_dim, builder.residual_init(), has_bias);
  const Linear& w3 = builder.linear(name + ".w3", TensorSplit::kColumnwise, hidden_dim, dim, builder.residual_init(), has_bias);
  return [&w1, &w2, &w3, activation = args.gate](const ops::Recomputable& x, const Model::Context& /*context*/) {
    const std::vector<at::Tensor> projected = apply_linears(x, {&w1, &w3});
    return w2(apply_gate(activation, projected[0], projected[1]));
  };
}

}  // namespace rhea
