// A process group of two levels: an inner group within this replica, which stays, and an outer group across the replicas, which
// each quorum replaces. Of a gradient, a rank exchanges only its inner shard with the other replicas.
//
// The outer rank varies fastest in rank(). Collectives with a common result end on the inner group, so its ranks agree on that
// result, and branch alike, even if the outer group fails on some of them.
#pragma once

#include "rhea/distributed/process_group.h"

namespace rhea {

class HierarchicalGroup final : public ProcessGroup {
 public:
  explicit HierarchicalGroup(ProcessGroup& inner) : inner_(&inner) {}

  // Without `outer`, this group only forwards to `inner`. No collective may be pending.
  void set_levels(ProcessGroup& inner, ProcessGroup* outer = nullptr) {
    inner_ = &inner;
    outer_ = outer != nullptr ? outer : no_outer_.get();
  }

  [[nodiscard]] int rank() const override { return (inner_->rank() * outer_->size()) + outer_->rank(); }
  [[nodiscard]] int size() const override { return inner_->size() * outer_->size(); }
  void all_reduce(at::Tensor& tensor, ReduceOp op) override;
  void broadcast(at::Tensor& tensor, int root) override;
  Pending all_gather(std::vector<at::Tensor> tensors) override;
  // May leave partial sums in the rows of other ranks.
  Pending reduce_scatter(std::vector<at::Tensor> tensors) override;
  void barrier() override;
  void require_all() const override;

  // These throw Error if both levels have several ranks.
  Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) override;
  Pending send(const at::Tensor& tensor, int to, int tag) override;
  Pending recv(const at::Tensor& tensor, int from, int tag) override;

 private:
  [[nodiscard]] bool has_one_level() const { return inner_->size() == 1 || outer_->size() == 1; }
  [[nodiscard]] ProcessGroup& only_level() const;

  std::shared_ptr<ProcessGroup> no_outer_ = single_rank_group();
  ProcessGroup* inner_;
  ProcessGroup* outer_ = no_outer_.get();
};

}  // namespace rhea
