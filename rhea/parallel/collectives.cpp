#include "rhea/parallel/collectives.h"

#include "rhea/core/row_range.h"
#include "rhea/ops/gradient.h"

#include <vector>

namespace rhea {
namespace {

struct ReduceScattered : c10::BackendMeta {};

at::Tensor own_rows(const at::Tensor& full, const ProcessGroup& group) {
  const RowRange rows = rows_of_part(full.size(0), group.rank(), group.size());
  return full.narrow(0, rows.first, rows.count);
}

at::Tensor gathered_rows(const at::Tensor& own, std::int64_t rows, ProcessGroup& group) {
  std::vector<std::int64_t> shape = own.sizes().vec();
  shape.front() = rows;
  at::Tensor full = own.detach().new_empty(shape);
  own_rows(full, group).copy_(own.detach());
  group.all_gather({full}).wait();
  return full;
}

at::Tensor summed_rows(const at::Tensor& partial, ProcessGroup& group) {
  const at::Tensor full = partial.detach().contiguous();
  group.reduce_scatter({full}).wait();
  return own_rows(full, group).clone();
}

}  // namespace

at::Tensor all_gather_rows(const at::Tensor& own, std::int64_t rows, ProcessGroup& group) {
  // Autograd may pass the same gradient to several nodes, so it is not overwritten.
  auto backward = [&group](at::TensorList grad) {
    const at::Tensor gradient = summed_rows(grad[0].clone(at::MemoryFormat::Contiguous), group);
    gradient.unsafeGetTensorImpl()->set_backend_meta(c10::make_intrusive<ReduceScattered>());
    return std::vector{gradient};
  };
  return ops::with_gradient("all_gather", {own}, {gathered_rows(own, rows, group)}, backward)[0];
}

bool is_reduce_scattered(const at::Tensor& gradient) {
  return dynamic_cast<const ReduceScattered*>(gradient.unsafeGetTensorImpl()->get_backend_meta()) != nullptr;
}

at::Tensor all_gather_along(const at::Tensor& own, std::int64_t dim, std::int64_t extent, ProcessGroup& group) {
  return all_gather_rows(own.transpose(0, dim), extent, group).transpose(0, dim).contiguous();
}

at::Tensor reduce_scatter_rows(const at::Tensor& partial, ProcessGroup& group) {
  auto backward = [&group, rows = partial.size(0)](at::TensorList grad) {
    return std::vector{gathered_rows(grad[0], rows, group)};
  };
  return ops::with_gradient("reduce_scatter", {partial}, {summed_rows(partial, group)}, backward)[0];
}

at::Tensor replicated(const at::Tensor& x, int ranks) {
  auto backward = [ranks](at::TensorList grad) { return std::vector{grad[0].mul(ranks)}; };
  return ops::with_gradient("replicated", {x}, {x.detach()}, backward)[0];
}

at::Tensor all_reduce_replicated(const at::Tensor& x, ProcessGroup& group) {
  at::Tensor sum = x.detach().clone(at::MemoryFormat::Contiguous);
  group.all_reduce(sum, ReduceOp::kSum);
  auto backward = [ranks = group.size()](at::TensorList grad) { return std::vector{grad[0].mul(ranks)}; };
  return ops::with_gradient("all_reduce", {x}, {sum}, backward)[0];
}

}  // namespace rhea
