// Unbiased rounding from fp32 to bf16.
#pragma once

#include "rhea/ops/device/random_bits.h"

namespace rhea::ops {

// Rounds fp32 values in place, by the low 16 bits of the int32 `noise`.
inline void round_to_bfloat16(const at::Tensor& values, const at::Tensor& noise) {
  values.view(at::kInt).add_(noise.bitwise_and(0xFFFF)).bitwise_and_(~0xFFFF);
}

// Does to.copy_(from), but rounds fp32 to bf16 stochastically: rounding to nearest would undo a fine-tune's small updates of a
// bf16 base. The noise is a hash of each value's bits, so the result is the same in any sharding.
inline void copy_weights(const at::Tensor& to, const at::Tensor& from) {
  if (from.scalar_type() != at::kFloat || to.scalar_type() != at::kBFloat16 || from.dim() == 0) {
    to.copy_(from);
    return;
  }
  const std::int64_t rows = 1 + (from.size(0) / 64);  // at a time, which bounds the temporaries
  for (std::int64_t first = 0; first < from.size(0); first += rows) {
    const at::Tensor values = from.slice(0, first, first + rows).clone();
    round_to_bfloat16(values, to_random_bits(values.view(at::kInt).clone(), 0).masked_fill_(values.isnan(), 0));
    to.slice(0, first, first + rows).copy_(values);
  }
}

}  // namespace rhea::ops
