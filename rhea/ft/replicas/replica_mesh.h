// The ranks of all replica groups that train together, as a mesh whose groups change while the model and its layout stay.
//
// The process groups within this replica are those of its own mesh, on NCCL where that uses it. Only `ranks` and `replicas` of
// groups() reach other replicas, and between two quorums they do not.
#pragma once

#include "rhea/distributed/mesh.h"
#include "rhea/ft/replicas/meeting.h"
#include "rhea/parallel/layout.h"

#include <functional>
#include <memory>
#include <vector>

namespace rhea {

class CrossReplicaGroup;
class HierarchicalGroup;
class World;

class ReplicaMesh {
 public:
  // `own`: how this group's ranks share a copy of the model. Both live longer.
  ReplicaMesh(const World& world, const Mesh& own);
  ~ReplicaMesh();  // NOLINT(performance-trivially-destructible): the groups are not known here
  ReplicaMesh(const ReplicaMesh&) = delete;
  ReplicaMesh& operator=(const ReplicaMesh&) = delete;

  ParallelGroups groups();
  BatchDimInfo own_batch_dim() const { return batch_dim_info(own_); }
  // For Mesh: those of this group, in `replicas` groups.
  std::vector<MeshDim> dims(int replicas) const;

  // For work that each group does for itself while the others may come and go: what it sends stays in this group.
  void alone(const std::function<void()>& work);

  void meet(std::unique_ptr<MetRanks> met);
  void leave();
  const MetRanks* met() const { return met_.get(); }  // null: this group is alone

  // Whether a collective with other replicas has failed on this rank without throwing, as it does in a replica of several ranks.
  // The results of that collective and of all later ones are meaningless.
  bool has_failed() const;

 private:
  void set_outer(ProcessGroup* outer);

  const Mesh& own_;
  ParallelGroups inner_;
  std::unique_ptr<MetRanks> met_;
  std::unique_ptr<CrossReplicaGroup> outer_;  // null without other replicas
  std::unique_ptr<HierarchicalGroup> all_, replicas_;
};

}  // namespace rhea
