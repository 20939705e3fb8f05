// The process group that a quorum connects: all ranks, or one rank and its counterparts in the other replicas.
//
// The ranks of a replica notice a lost replica at different points of a step. If they threw there, they would leave collectives
// among themselves unmatched, and need new NCCL communicators. So this group can defer the error: its collectives then do
// nothing, the step runs to its end with meaningless gradients, and the ranks discard it together.
#pragma once

#include "rhea/distributed/process_group.h"
#include "rhea/ft/groups/wait_monitor.h"
#include "rhea/ft/lighthouse/activity.h"

namespace rhea {

class CrossReplicaGroup final : public ProcessGroup {
 public:
  // `peers` is the watch of `group`, and must outlive this object.
  CrossReplicaGroup(std::shared_ptr<ProcessGroup> group, const PeerWatch& peers, bool defers_errors);

  [[nodiscard]] bool has_failed() const { return has_failed_; }
  void defer_error() { has_failed_ = true; }  // of another group among the same replicas
  // `activity` must outlive this object.
  void report_waits_to(ft::Activity& activity) { activity_ = &activity; }

  [[nodiscard]] int rank() const override { return group_->rank(); }
  [[nodiscard]] int size() const override { return group_->size(); }
  void all_reduce(at::Tensor& tensor, ReduceOp op) override;
  void broadcast(at::Tensor& tensor, int root) override;
  Pending all_gather(std::vector<at::Tensor> tensors) override;
  Pending reduce_scatter(std::vector<at::Tensor> tensors) override;
  Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) override;
  Pending send(const at::Tensor& tensor, int to, int tag) override;
  Pending recv(const at::Tensor& tensor, int from, int tag) override;
  void barrier() override;
  void require_all() const override;

 private:
  void run(const std::function<void()>& collective);
  void run_in_place(at::Tensor& tensor, const std::function<void(at::Tensor&)>& collective);
  Pending start(const std::function<Pending()>& collective);

  std::shared_ptr<ProcessGroup> group_;
  WaitMonitor monitor_;
  ft::Activity* activity_ = nullptr;
  bool defers_errors_;
  bool has_failed_ = false;
};

}  // namespace rhea
