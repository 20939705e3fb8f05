#include "rhea/ft/groups/cross_replica_group.h"

#include "rhea/core/error.h"

namespace rhea {

CrossReplicaGroup::CrossReplicaGroup(std::shared_ptr<ProcessGroup> group, const PeerWatch& peers, bool defers_errors)
    : group_(std::move(group)), monitor_(peers), defers_errors_(defers_errors) {}

void CrossReplicaGroup::run(const std::function<void()>& collective) {
  if (has_failed_) {
    return;
  }
  std::optional<ft::Activity::Wait> wait;
  if (activity_ != nullptr) {
    wait.emplace(*activity_);
  }
  try {
    monitor_.run(collective);
  } catch (const Error& error) {
    if (!defers_errors_ || error.status() != kExitPeerLost) {
      throw;
    }
    has_failed_ = true;
  }
}

// Gloo may go on writing to the tensor of a collective that has failed, while the step continues with it.
void CrossReplicaGroup::run_in_place(at::Tensor& tensor, const std::function<void(at::Tensor&)>& collective) {
  run([&] {
    if (!defers_errors_) {
      collective(tensor);
      return;
    }
    at::Tensor copy = tensor.detach().clone();
    collective(copy);
    tensor.detach().copy_(copy);
  });
}

Pending CrossReplicaGroup::start(const std::function<Pending()>& collective) {
  Pending pending;
  run([&] { pending = collective(); });
  return Pending([this, started = std::move(pending)]() mutable { run([&started] { started.wait(); }); });
}

void CrossReplicaGroup::all_reduce(at::Tensor& tensor, ReduceOp op) {
  run_in_place(tensor, [&](at::Tensor& copy) { group_->all_reduce(copy, op); });
}

void CrossReplicaGroup::broadcast(at::Tensor& tensor, int root) {
  run_in_place(tensor, [&](at::Tensor& copy) { group_->broadcast(copy, root); });
}

Pending CrossReplicaGroup::all_gather(std::vector<at::Tensor> tensors) {
  return start([&] { return group_->all_gather(std::move(tensors)); });
}

Pending CrossReplicaGroup::reduce_scatter(std::vector<at::Tensor> tensors) {
  return start([&] { return group_->reduce_scatter(std::move(tensors)); });
}

Pending CrossReplicaGroup::all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) {
  return start([&] { return group_->all_to_all(outputs, inputs); });
}

Pending CrossReplicaGroup::send(const at::Tensor& tensor, int to, int tag) {
  return start([&] { return group_->send(tensor, to, tag); });
}

Pending CrossReplicaGroup::recv(const at::Tensor& tensor, int from, int tag) {
  return start([&] { return group_->recv(tensor, from, tag); });
}

void CrossReplicaGroup::barrier() {
  run([this] { group_->barrier(); });
}

void CrossReplicaGroup::require_all() const {
  if (!defers_errors_) {
    group_->require_all();
  }
}

}  // namespace rhea
