// The gated delta net of Qwen3.5: a short convolution, the gated delta rule, and a gated RMSNorm of each head.
#include "rhea/models/blocks/block.h"
#include "rhea/ops/activation.h"
#include "rhea/ops/recurrent/causal_conv.h"
#include "rhea/ops/recurrent/delta_rule.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/softplus.h>

#include <cmath>

namespace rhea {
namespace {

class DeltaNetBlock {
 public:
  explicit DeltaNetBlock(const LayerBuilder& builder) : heads_(builder.args().delta_net), layer_(builder.layer()) {
    const std::int64_t dim = builder.args().dim, taps = builder.args().conv_taps;
    const auto input = [&](const char* name, std::int64_t out) {
      return &builder.linear(name, TensorSplit::kNone, out, dim, LayerBuilder::inner_init());
    };
    qkv_ = input("delta_net.in_proj_qkv", heads_.qkv_width());
    gate_ = input("delta_net.in_proj_z", heads_.value_width());
    beta_ = input("delta_net.in_proj_b", heads_.value_heads);
    step_ = input("delta_net.in_proj_a", heads_.value_heads);
    conv_ = &builder.parameter("delta_net.conv.weight", {heads_.qkv_width(), 1, taps},
                               Initializer::uniform(1 / std::sqrt(static_cast<double>(taps))));
    step_bias_ = &builder.parameter("delta_net.dt.bias", {heads_.value_heads}, Initializer::ones());
    log_rate_ = &builder.parameter("delta_net.log_rate.weight", {heads_.value_heads}, Initializer::uniform(2));
    // Not named "norm": DecoderArgs::norm_offset does not apply to it.
    norm_ = {.weight = &builder.parameter("delta_net.head_gain.weight", {heads_.value_dim}, Initializer::ones()),
             .eps = builder.args().norm_eps};
    out_proj_ = &builder.linear("delta_net.out_proj", TensorSplit::kNone, dim, heads_.value_width(), builder.residual_init());
  }

  at::Tensor operator()(const ops::Recomputable& x, const Model::Context& context) const {
    const ops::Recomputable qkv =
        ops::causal_conv((*qkv_)(x), conv_->tensor, segments_of(context, 2 * layer_), ops::ConvActivation::kSilu);
    const at::Tensor beta = (*beta_)(x).to(at::kFloat).sigmoid();
    const at::Tensor step = at::softplus((*step_)(x).to(at::kFloat) + step_bias_->tensor.to(at::kFloat));
    const at::Tensor log_decay = -log_rate_->tensor.to(at::kFloat).exp() * step;
    const at::Tensor mixed = ops::gated_delta_rule(qkv, log_decay, beta, heads_, segments_of(context, 2 * layer_ + 1));
    return (*out_proj_)(ops::swiglu((*gate_)(x), norm_(mixed).tensor.flatten(2)));
  }

 private:
  ops::DeltaHeads heads_;
  std::int64_t layer_;
  const Linear *qkv_ = nullptr, *gate_ = nullptr, *beta_ = nullptr, *step_ = nullptr, *out_proj_ = nullptr;
  const Parameter *conv_ = nullptr, *step_bias_ = nullptr, *log_rate_ = nullptr;
  RmsNorm norm_;
};

}  // namespace

DecoderBlock build_delta_net(const LayerBuilder& builder) {
  return DeltaNetBlock(builder);
}

}  // namespace rhea
