#include "rhea/ft/groups/hierarchical_group.h"

#include "rhea/core/error.h"
#include "rhea/core/row_range.h"

namespace rhea {
namespace {

// Pads the rows to a multiple of `ranks`, so that sharding on both levels gives each rank the rows that sharding once would.
std::vector<at::Tensor> pad_rows(const std::vector<at::Tensor>& tensors, int ranks) {
  std::vector<at::Tensor> padded = tensors;
  for (at::Tensor& tensor : padded) {
    const std::int64_t rows = tensor.size(0);
    if (rows % ranks != 0) {
      std::vector<std::int64_t> shape = tensor.sizes().vec();
      shape.front() = rows_of_part(rows, 0, ranks).count * ranks;
      const at::Tensor values = tensor.detach();
      tensor = values.new_zeros(shape);
      tensor.narrow(0, 0, rows).copy_(values);
    }
  }
  return padded;
}

void unpad_rows(const std::vector<at::Tensor>& padded, const std::vector<at::Tensor>& tensors) {
  for (std::size_t i = 0; i < tensors.size(); ++i) {
    if (!padded[i].is_same(tensors[i])) {
      tensors[i].detach().copy_(padded[i].narrow(0, 0, tensors[i].size(0)));
    }
  }
}

std::vector<at::Tensor> own_shards(std::vector<at::Tensor> tensors, const ProcessGroup& group) {
  for (at::Tensor& tensor : tensors) {
    const RowRange rows = rows_of_part(tensor.size(0), group.rank(), group.size());
    tensor = tensor.narrow(0, rows.first, rows.count);
  }
  return tensors;
}

}  // namespace

ProcessGroup& HierarchicalGroup::only_level() const {
  if (!has_one_level()) {
    fail("all_to_all(), send() and recv() between replicas of several ranks need ReplicaTopology::kFlat");
  }
  return outer_->size() == 1 ? *inner_ : *outer_;
}

void HierarchicalGroup::all_reduce(at::Tensor& tensor, ReduceOp op) {
  outer_->all_reduce(tensor, op);
  inner_->all_reduce(tensor, op);
}

void HierarchicalGroup::broadcast(at::Tensor& tensor, int root) {
  outer_->broadcast(tensor, root % outer_->size());
  inner_->broadcast(tensor, root / outer_->size());
}

Pending HierarchicalGroup::all_gather(std::vector<at::Tensor> tensors) {
  if (has_one_level()) {
    return only_level().all_gather(std::move(tensors));
  }
  const std::vector<at::Tensor> padded = pad_rows(tensors, size());
  return Pending([this, tensors, padded, across = outer_->all_gather(own_shards(padded, *inner_))]() mutable {
    across.wait();
    inner_->all_gather(padded).wait();
    unpad_rows(padded, tensors);
  });
}

Pending HierarchicalGroup::reduce_scatter(std::vector<at::Tensor> tensors) {
  if (has_one_level()) {
    return only_level().reduce_scatter(std::move(tensors));
  }
  const std::vector<at::Tensor> padded = pad_rows(tensors, size());
  inner_->reduce_scatter(padded).wait();
  return Pending([tensors, padded, across = outer_->reduce_scatter(own_shards(padded, *inner_))]() mutable {
    across.wait();
    unpad_rows(padded, tensors);
  });
}

void HierarchicalGroup::barrier() {
  outer_->barrier();
  inner_->barrier();
}

void HierarchicalGroup::require_all() const {
  outer_->require_all();
  inner_->require_all();
}

Pending HierarchicalGroup::all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) {
  return only_level().all_to_all(outputs, inputs);
}

Pending HierarchicalGroup::send(const at::Tensor& tensor, int to, int tag) {
  return only_level().send(tensor, to, tag);
}

Pending HierarchicalGroup::recv(const at::Tensor& tensor, int from, int tag) {
  return only_level().recv(tensor, from, tag);
}

}  // namespace rhea
