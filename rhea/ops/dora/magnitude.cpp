#include "rhea/ops/dora/magnitude.h"

#include "rhea/ops/weight_gemm.h"

#include <ATen/TensorOperators.h>

namespace rhea::ops {

at::Tensor weight_row_norms(const Weight& weight) {
  return weight.detached().unpacked(at::kFloat).to(at::kFloat).norm(2, 1);
}

// For one row, |w + s b A|^2 = |w|^2 + <s b, 2 A w + s A A^T b>.
at::Tensor Magnitude::row_norms(const Weight& weight, const LowRank& adapter) const {
  constexpr double kTiny = 1e-24;  // a row of zeros stays zero instead of 0 / 0
  const at::Tensor down = adapter.down.detach(), up = adapter.up.detach();
  const bool has_cache = norms_.defined() && norms_.device() == up.device();
  if (has_cache && up.is_cuda() && !adapter.up.requires_grad() && !adapter.down.requires_grad()) {
    return norms_;
  }
  const bool may_compare = up.is_cpu() || is_inference();  // on a GPU, comparing synchronizes
  if (has_cache && may_compare && up.equal(up_) && down.equal(down_)) {
    return norms_;
  }
  if (!has_cache) {
    weight_norms_ = weight_row_norms(weight);
  }
  const at::Tensor scaled = up.t() * adapter.scale;
  const at::Tensor projected = multiply_by_transposed(down, Weight(weight.tensor.detach(), weight.blocks), at::kFloat);
  const at::Tensor change = (scaled * (2 * projected + down.mm(down.t()).mm(scaled))).sum(0);
  norms_ = (weight_norms_.square() + change).clamp_min(kTiny).sqrt();
  down_ = down.clone();
  up_ = up.clone();
  return norms_;
}

at::Tensor dora_linear(const Recomputable& x, const Weight& weight, const at::Tensor& bias, const LowRank& adapter) {
  const LowRank direction{.down = adapter.down, .up = adapter.up, .scale = adapter.scale};
  const at::Tensor factors = adapter.magnitude->values() / adapter.magnitude->row_norms(weight, adapter);
  const Recomputable kept = dropout(x, adapter.dropout);
  at::Tensor y = linear(kept, weight, {}, &direction) * factors;
  if (adapter.dropout.probability > 0) {  // what dropout takes from the adapter passes through the base layer
    y = y + linear(x.tensor - kept.tensor, weight);
  }
  return (bias.defined() ? y + bias : y).to(x.tensor.scalar_type());
}

}  // namespace rhea::ops
