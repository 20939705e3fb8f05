#include "rhea/ft/replicas/replica_mesh.h"

#include "rhea/distributed/world.h"
#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/ft/groups/hierarchical_group.h"

#include <string>
#include <utility>
#include <vector>

namespace rhea {
namespace {

// Returns the ranks that have this rank's place in their replicas. `met` has only those, or all ranks, replica after replica.
std::vector<int> counterparts(const MetRanks& met, int ranks_per_replica) {
  const int stride = met.mesh.size(kReplicaDim) == met.ranks.size() ? 1 : ranks_per_replica;
  std::vector<int> members;
  for (int rank = met.ranks.rank() % stride; rank < met.ranks.size(); rank += stride) {
    members.push_back(rank);
  }
  return members;
}

}  // namespace

ReplicaMesh::ReplicaMesh(const World& world, const Mesh& own)
    : own_(own),
      inner_(parallel_groups(world.group(), own)),
      all_(std::make_unique<HierarchicalGroup>(inner_.ranks)),
      replicas_(std::make_unique<HierarchicalGroup>(inner_.replicas)) {}

ReplicaMesh::~ReplicaMesh() = default;

ParallelGroups ReplicaMesh::groups() {
  return {*all_, inner_.shards, *replicas_, inner_.tensor, inner_.context, inner_.pipeline, inner_.experts, inner_.expert_shards};
}

std::vector<MeshDim> ReplicaMesh::dims(int replicas) const {
  std::vector<MeshDim> dims = {{std::string(kDataParallelReplicate), replicas * own_.size(kDataParallelReplicate)}};
  for (const std::string_view name :
       {kPipelineParallel, kExpertParallel, kDataParallelShard, kContextParallel, kTensorParallel}) {
    if (name == kDataParallelShard || own_.size(name) > 1) {
      dims.push_back({std::string(name), own_.size(name)});
    }
  }
  return dims;
}

void ReplicaMesh::set_outer(ProcessGroup* outer) {
  all_->set_outer(outer);
  replicas_->set_outer(outer);
}

void ReplicaMesh::meet(std::unique_ptr<MetRanks> met) {
  leave();
  met_ = std::move(met);
  const std::vector<int> members = counterparts(*met_, inner_.ranks.size());
  if (members.size() > 1) {
    auto group = met_->ranks.subgroup("counterparts/" + std::to_string(members.front()), members);
    const bool defers_errors = inner_.ranks.size() > 1;
    outer_ = std::make_unique<CrossReplicaGroup>(std::move(group), *met_->ranks.watch(), defers_errors);
    set_outer(outer_.get());
  }
}

void ReplicaMesh::leave() {
  set_outer(nullptr);
  outer_.reset();
  met_.reset();
}

bool ReplicaMesh::has_failed() const {
  return outer_ != nullptr && outer_->has_failed();
}

void ReplicaMesh::alone(const std::function<void()>& work) {
  set_outer(nullptr);
  work();
  set_outer(outer_.get());
}

}  // namespace rhea
