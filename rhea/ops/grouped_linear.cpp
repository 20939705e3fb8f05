#include "rhea/ops/grouped_linear.h"

#include "rhea/core/error.h"
#include "rhea/ops/device/grouped_matmul.h"
#include "rhea/ops/linear.h"
#include "rhea/ops/weight_gemm.h"

#include <ATen/ops/empty.h>
#include <ATen/ops/zeros.h>
#include <fmt/ranges.h>

#include <numeric>
#include <vector>

namespace rhea::ops {
namespace {

struct Group {
  std::int64_t index, first, rows;
  Weight weight;

  [[nodiscard]] at::Tensor of(const at::Tensor& all) const { return all.narrow(0, first, rows); }
};

// `stacked` is [groups * out, ...]. Leaves out empty groups.
std::vector<Group> groups_of(const Weight& stacked, std::span<const std::int64_t> counts) {
  const std::int64_t out = stacked.rows() / std::ssize(counts);
  std::vector<Group> groups;
  for (std::int64_t index = 0, first = 0; index < std::ssize(counts); first += counts[index++]) {
    if (counts[index] > 0) {
      groups.push_back({.index = index, .first = first, .rows = counts[index], .weight = stacked});
      groups.back().weight.tensor = stacked.tensor.narrow(0, index * out, out);
    }
  }
  return groups;
}

at::Tensor in_one_launch(const at::Tensor& x, const at::Tensor& weights, const std::vector<std::int64_t>& counts,
                         const std::function<at::Tensor()>& saved_x) {
  const at::Tensor matrices = weights.detach();
  auto backward = [=, wants_x = needs_gradient({x}), dtype = gradient_dtype(weights, x.scalar_type())](at::TensorList grads) {
    const at::Tensor grad = grads[0].contiguous();
    return std::vector{wants_x ? grouped_matmul(grad, matrices, counts) : at::Tensor(),
                       saved_x ? grouped_weight_gradient(grad, saved_x(), counts).to(dtype) : at::Tensor()};
  };
  return with_gradient("grouped_linear", {x, weights}, {grouped_matmul(x.detach(), matrices.mT(), counts)},
                       std::move(backward))[0];
}

}  // namespace

at::Tensor grouped_linear(const Recomputable& x, const Weight& weights, std::span<const std::int64_t> counts) {
  Weight stacked = weights.detached();
  stacked.tensor = stacked.tensor.flatten(0, -2);
  const at::Tensor rows = x.tensor.detach();
  if (rows.dim() != 2 || rows.size(1) != stacked.columns() || counts.empty() || stacked.rows() % std::ssize(counts) != 0 ||
      std::reduce(counts.begin(), counts.end()) != rows.size(0)) {
    fail("grouped_linear: expected x [rows, in], weights [groups, out, in] and counts that sum to rows; got {}, {} and {}",
         rows.sizes(), weights.tensor.sizes(), counts);
  }
  std::function<at::Tensor()> saved_x;
  if (needs_gradient({weights.tensor})) {
    saved_x = x.recompute ? x.recompute : [kept = x.tensor.detach()] { return kept; };
  }
  if (has_grouped_matmul(rows, weights)) {
    return in_one_launch(x.tensor, weights.tensor, {counts.begin(), counts.end()}, saved_x);
  }
  const std::vector<Group> groups = groups_of(stacked, counts);
  const at::ScalarType dtype = rows.scalar_type();
  const at::Tensor y = at::empty({rows.size(0), stacked.rows() / std::ssize(counts)}, rows.options());
  for (const Group& group : groups) {
    // linear() has the kernels for the few rows of a decode step.
    group.of(y).copy_(is_inference() ? linear(group.of(rows), group.weight)
                                     : multiply_by_transposed(group.of(rows), group.weight, dtype));
  }
  auto backward = [=, wants_x = needs_gradient({x.tensor}), in = rows.size(1), of_weights = gradient_dtype(weights.tensor, dtype),
                   weight_shape = weights.tensor.sizes().vec()](at::TensorList grad_outputs) {
    const at::Tensor grad = grad_outputs[0].contiguous(), inputs = saved_x ? saved_x() : at::Tensor();
    const at::Tensor grad_x = wants_x ? at::empty({grad.size(0), in}, grad.options()) : at::Tensor();
    const at::Tensor grad_weights = saved_x ? at::zeros(weight_shape, grad.options().dtype(of_weights)) : at::Tensor();
    for (const Group& group : groups) {
      if (wants_x) {
        group.of(grad_x).copy_(multiply_by(group.of(grad), group.weight, dtype));
      }
      if (saved_x) {
        multiply_add(grad_weights[group.index], group.of(grad).t(), group.of(inputs));
      }
    }
    return std::vector{grad_x, grad_weights};
  };
  return with_gradient("grouped_linear", {x.tensor, weights.tensor}, {y}, std::move(backward))[0];
}

}  // namespace rhea::ops
