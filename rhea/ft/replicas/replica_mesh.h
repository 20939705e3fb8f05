// The ranks of all replica groups that train together, as a mesh whose groups change while the model and its layout stay.
//
// Between two quorums, the ranks of this replica group are alone in it.
#pragma once

#include "rhea/distributed/mesh.h"
#include "rhea/ft/replicas/meeting.h"
#include "rhea/parallel/layout.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace rhea {

class CrossReplicaGroup;
class HierarchicalGroup;
class World;

// How each quorum connects replicas of several ranks. For replicas of one rank, both are the same.
enum class ReplicaTopology : std::uint8_t {
  // Connects all ranks, and every group anew, on Gloo. Ranks are numbered replica after replica.
  kFlat,
  // Connects a rank only to the same rank of the other replicas, which are all that met() holds. The groups within a replica
  // stay,
  // on NCCL where it uses that. In `ranks` and `replicas` of groups(), the replica varies fastest, and send(), recv() and
  // all_to_all() throw Error.
  kHierarchical,
};

class ReplicaMesh {
 public:
  // `own`: how this group's ranks share a copy of the model. Both live longer.
  ReplicaMesh(const World& world, const Mesh& own, ReplicaTopology topology = ReplicaTopology::kFlat);
  ~ReplicaMesh();  // NOLINT(performance-trivially-destructible): the groups are not known here
  ReplicaMesh(const ReplicaMesh&) = delete;
  ReplicaMesh& operator=(const ReplicaMesh&) = delete;

  ParallelGroups groups();
  bool is_hierarchical() const { return is_hierarchical_; }  // never with one rank
  BatchDimInfo own_batch_dim() const { return batch_dim_info(own_); }
  // For Mesh: those of this group, in `replicas` groups.
  std::vector<MeshDim> dims(int replicas) const;

  // For work that each group does for itself while the others may come and go: what it sends stays in this group.
  void alone(const std::function<void()>& work);
  // Returns this rank and the same rank of the quorum's other replicas. Another thread may use the group during alone().
  // Throws UsageError for replicas of several ranks in a flat mesh.
  ProcessGroup& counterparts();

  void meet(MetQuorum met);
  void leave();
  const MetRanks* met() const { return met_.get(); }  // null: this group is alone

  // Whether a collective with other replicas has failed on this rank without throwing, as it does in a hierarchical mesh.
  // The results of that collective and of all later ones are meaningless.
  bool has_failed() const;

 private:
  friend class Replicas;

  void switch_to(const ParallelGroups& groups, ProcessGroup* outer = nullptr);
  void switch_to_quorum();
  // Runs it with the groups of the replicas that compute, which leave out those that heal.
  void among_workers(const std::function<void()>& work);

  const Mesh& own_;
  ParallelGroups inner_;
  bool is_hierarchical_;
  bool is_alone_ = false;  // within alone()
  std::unique_ptr<MetRanks> met_;
  std::unique_ptr<CrossReplicaGroup> quorum_;  // the ranks of met_, if several
  std::unique_ptr<MetRanks> met_workers_;      // null: no replica heals, or this one does
  std::unique_ptr<CrossReplicaGroup> workers_;
  std::shared_ptr<ProcessGroup> this_rank_ = single_rank_group();
  std::unique_ptr<HierarchicalGroup> all_, shards_, replicas_, tensor_, context_, pipeline_, experts_, expert_shards_;
};

}  // namespace rhea
