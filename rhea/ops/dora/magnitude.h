// DoRA (Liu et al. 2024): a linear layer with the weight m * V / |V|, where V = W + scale up down and |V| holds the norms of
// V's rows. As in the paper and in PEFT, the norms are constants in backward.
#pragma once

#include "rhea/ops/linear.h"

#include <utility>

namespace rhea::ops {

// The magnitudes of one layer, and a cache of its norms. Use it from one thread at a time, always with the same frozen weight.
class Magnitude {
 public:
  explicit Magnitude(at::Tensor values) : values_(std::move(values)) {}

  const at::Tensor& values() const { return values_; }  // [out] fp32

  // Returns |V|, [out] fp32, without forming V. Recomputes it only when the adapter's values have changed. On a GPU,
  // an adapter that requires no gradient must not change.
  at::Tensor row_norms(const Weight& weight, const LowRank& adapter) const;

 private:
  at::Tensor values_;
  mutable at::Tensor weight_norms_, norms_;
  mutable at::Tensor down_, up_;  // copies of the adapter that norms_ belongs to
};

// Returns the norms of the weight's rows, [out] fp32.
at::Tensor weight_row_norms(const Weight& weight);

// Computes linear() for an adapter with a magnitude. Backward also keeps the output before it is rescaled.
at::Tensor dora_linear(const Recomputable& x, const Weight& weight, const at::Tensor& bias, const LowRank& adapter);

}  // namespace rhea::ops
