// The ranks of all replica groups that train together, as a mesh whose groups change while the model and its layout stay.
//
// Between two meetings, the ranks of this replica group are alone in it.
#pragma once

#include "rhea/distributed/mesh.h"
#include "rhea/ft/replicas/meeting.h"
#include "rhea/parallel/layout.h"

#include <functional>
#include <memory>
#include <vector>

namespace rhea {

class World;

class ReplicaMesh {
 public:
  // `own`: how this group's ranks share a copy of the model. Both live longer.
  ReplicaMesh(const World& world, const Mesh& own);
  ~ReplicaMesh();  // NOLINT(performance-trivially-destructible): Link is not known here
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

 private:
  class Link;
  void switch_to(ProcessGroup& all, const Mesh& mesh);

  const World& world_;
  const Mesh& own_;
  std::unique_ptr<MetRanks> met_;
  std::unique_ptr<Link> all_, shards_, replicas_, tensor_, context_, pipeline_, experts_, expert_shards_;
};

}  // namespace rhea
