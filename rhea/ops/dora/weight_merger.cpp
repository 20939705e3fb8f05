#include "rhea/ops/dora/weight_merger.h"

#include "rhea/ops/dora/magnitude.h"
#include "rhea/ops/gemm.h"

#include <ATen/EmptyTensor.h>
#include <ATen/TensorOperators.h>

namespace rhea::ops {

WeightMerger::WeightMerger(const Weight& weight, const LowRank* adapter) : weight_(weight.detached()) {
  if (adapter == nullptr) {
    return;
  }
  down_ = adapter->down.detach().to(at::kFloat);
  up_ = adapter->up.detach().to(at::kFloat);
  scale_ = adapter->scale;
  if (const auto& magnitude = adapter->magnitude) {
    row_scales_ = (magnitude->values() / magnitude->row_norms(weight_, *adapter)).unsqueeze(1);
  }
}

at::Tensor WeightMerger::whole() const {
  at::Tensor matrix = weight_.unpacked(at::kFloat).to(at::kFloat);
  if (!up_.defined()) {
    return matrix;
  }
  if (matrix.is_alias_of(weight_.tensor)) {
    matrix = matrix.clone();
  }
  return with_magnitude(matrix.addmm_(up_, down_, /*beta=*/1, scale_), 0);
}

at::Tensor WeightMerger::rows(std::int64_t first, std::int64_t count) const {
  at::Tensor rows = at::detail::empty_cpu({count, weight_.columns()}, at::kFloat);
  weight_.unpack(first, 0, rows);
  if (up_.defined()) {
    multiply_add(rows, up_.narrow(0, first, count) * scale_, down_);
  }
  return with_magnitude(rows, first);
}

at::Tensor WeightMerger::with_magnitude(const at::Tensor& rows, std::int64_t first) const {
  return row_scales_.defined() ? rows.mul_(row_scales_.narrow(0, first, rows.size(0))) : rows;
}

}  // namespace rhea::ops
