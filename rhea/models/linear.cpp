#include "rhea/models/linear.h"

#include "rhea/core/error.h"
#include "rhea/ops/panel_cache.h"

#include <c10/core/GradMode.h>

#include <ATen/core/Tensor.h>

namespace rhea {
namespace {

// Returns this rank's rows of each fused projection.
at::Tensor output_slice(const Linear& linear, const at::Tensor& full) {
  const RowRange rows = rows_of_part(full.size(0) / linear.fused, linear.slice, linear.slices);
  return full.unflatten(0, {linear.fused, -1}).narrow(1, rows.first, rows.count).flatten(0, 1);
}

}  // namespace

ops::Weight narrow_columns(const ops::Weight& weight, RowRange columns, const std::string& name) {
  const std::int64_t block = weight.blocks ? ggml_block(*weight.blocks).elements : 1;
  if (columns.first % block != 0 || columns.count % block != 0) {
    fail_usage("tensor parallelism would cut the {} columns of {} inside a quantized block of {}. Use an unquantized base model",
               weight.columns(), name, block);
  }
  const std::int64_t block_size = weight.tensor.size(1) / (weight.columns() / block);
  ops::Weight narrowed = weight;
  narrowed.tensor = weight.tensor.narrow(1, columns.first / block * block_size, columns.count / block * block_size);
  return narrowed;
}

// A recipe's own metric may want gradients, take the adapter off, or swap in other weights, such as their moving average.
ops::Projection Linear::projection() const {
  ops::Projection own{weight->weight(), bias != nullptr ? bias->tensor : at::Tensor(), addition.get()};
  if (merged && merged->options().merged == addition && !c10::GradMode::is_enabled()) {
    merged->follow(weight->tensor);
    own.weight.formats = {.forward = merged->options().format, .is_for_inference = true};
    own.weight.panels = addition || merged->options().keeps ? merged : nullptr;
    own.addition = nullptr;
  }
  return own;
}

// A sharded weight is this rank's slice already. Biases, adapters and replicated weights are sliced here, so their gradients are
// zero elsewhere, and the sum over the ranks is the full gradient.
at::Tensor Linear::run_slice(const ops::Recomputable& x) const {
  ops::Weight matrix = weight->weight();
  ops::LowRank adapter = addition ? *addition : ops::LowRank();
  at::Tensor offset = bias != nullptr ? bias->tensor : at::Tensor();
  if (split == TensorSplit::kColumnwise) {
    matrix.tensor = matrix.rows() == weight->shape[0] ? output_slice(*this, matrix.tensor) : matrix.tensor;
    adapter.up = addition ? output_slice(*this, adapter.up) : at::Tensor();
    offset = offset.defined() ? output_slice(*this, offset) : offset;
  } else {
    const RowRange columns = rows_of_part(weight->shape[1], slice, slices);
    matrix = matrix.columns() == weight->shape[1] ? narrow_columns(matrix, columns, weight->name) : matrix;
    adapter.down = addition ? adapter.down.narrow(1, columns.first, columns.count).contiguous() : at::Tensor();
    offset = slice == 0 ? offset : at::Tensor();  // the partial sums get it once
  }
  return ops::linear(x, matrix, offset, addition ? &adapter : nullptr);
}

}  // namespace rhea
