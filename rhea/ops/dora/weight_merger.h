// Adds a LoRA or DoRA adapter to its layer's weight, in fp32.
#pragma once

#include "rhea/ops/low_rank.h"
#include "rhea/ops/weight.h"

namespace rhea::ops {

// The two results differ in their last bits. Saved QAT runs depend on those of whole().
class WeightMerger {
 public:
  // The adapter may be null. Gradients must be disabled.
  WeightMerger(const Weight& weight, const LowRank* adapter);

  // Works on any device. Without an adapter, it may return the weight itself.
  [[nodiscard]] at::Tensor whole() const;
  // Needs a weight with CPU kernels. Its result does not depend on the number of threads.
  [[nodiscard]] at::Tensor rows(std::int64_t first, std::int64_t count) const;

 private:
  [[nodiscard]] at::Tensor with_magnitude(const at::Tensor& rows, std::int64_t first) const;

  Weight weight_;
  at::Tensor down_;
  at::Tensor up_;
  double scale_ = 0;
  at::Tensor row_scales_;
};

}  // namespace rhea::ops
