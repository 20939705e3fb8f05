#include "rhea/ops/device/rotation.h"

#include "rhea/ops/cpu/elements.h"
#include "rhea/ops/gradient.h"

#include <ATen/TensorOperators.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/mul.h>
#include <ATen/ops/stack.h>

namespace rhea::ops {
namespace {

// Views the rotated part of each head as [..., pairs, 2].
at::Tensor as_pairs(const at::Tensor& x, std::int64_t pairs, RopeLayout layout) {
  const at::Tensor rotated = x.narrow(3, 0, 2 * pairs);
  return layout == RopeLayout::kHalves ? rotated.unflatten(3, {2, pairs}).mT() : rotated.unflatten(3, {pairs, 2});
}

at::Tensor multiply_pairs(const at::Tensor& x, const at::Tensor& matrices, RopeLayout layout) {
  const WorkScope scope(Work::kRotary, [&] { return bytes_of(x, 2); });
  const std::int64_t pairs = matrices.size(3);
  at::Tensor y = at::empty(x.sizes(), x.options());
  const at::Tensor from = as_pairs(x, pairs, layout);
  at::Tensor to = as_pairs(y, pairs, layout);
  at::mul_out(to, from.narrow(4, 0, 1), matrices.select(5, 0));
  to.addcmul_(from.narrow(4, 1, 1), matrices.select(5, 1));
  if (2 * pairs < x.size(3)) {
    y.slice(3, 2 * pairs).copy_(x.slice(3, 2 * pairs));
  }
  return y;
}

}  // namespace

at::Tensor gather_rotations(const at::Tensor& cos, const at::Tensor& sin, const at::Tensor& positions, RopeLayout layout) {
  const auto gather = [&](const at::Tensor& table) {
    return table.index_select(0, positions.flatten()).unflatten(0, positions.sizes()).unsqueeze(2);
  };
  const at::Tensor c = gather(cos);
  const at::Tensor s = gather(sin);
  const std::int64_t dim = layout == RopeLayout::kHalves ? 3 : 4;  // so that neighboring threads read neighboring entries
  return at::stack({c, -s, s, c}, dim).movedim(dim, 4).unflatten(4, {2, 2});
}

at::Tensor apply_rotations(const at::Tensor& x, const at::Tensor& rotations, RopeLayout layout) {
  auto backward = [=](at::TensorList grad) { return std::vector{multiply_pairs(grad[0], rotations.mT(), layout)}; };
  return with_gradient("rotary_embedding", {x}, {multiply_pairs(x.detach(), rotations, layout)}, std::move(backward))[0];
}

}  // namespace rhea::ops
