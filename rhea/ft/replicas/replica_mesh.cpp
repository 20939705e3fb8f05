#include "rhea/ft/replicas/replica_mesh.h"

#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/ft/groups/hierarchical_group.h"

#include <numeric>
#include <string>
#include <utility>
#include <vector>

namespace rhea {
namespace {

bool has_only_counterparts(const MetRanks& met) {
  return met.mesh.size(kCounterpartDim) > 1;
}

}  // namespace

ReplicaMesh::ReplicaMesh(const World& world, const Mesh& own, ReplicaTopology topology)
    : own_(own),
      inner_(parallel_groups(world.group(), own)),
      is_hierarchical_(topology == ReplicaTopology::kHierarchical && world.size() > 1) {
  for (auto* group : {&all_, &shards_, &replicas_, &tensor_, &context_, &pipeline_, &experts_, &expert_shards_}) {
    *group = std::make_unique<HierarchicalGroup>(world.group());
  }
  switch_to(inner_);
}

ReplicaMesh::~ReplicaMesh() = default;

ParallelGroups ReplicaMesh::groups() {
  return {*all_, *shards_, *replicas_, tensor_.get(), context_.get(), pipeline_.get(), experts_.get(), expert_shards_.get()};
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

void ReplicaMesh::switch_to(const ParallelGroups& groups, ProcessGroup* outer) {
  all_->set_levels(groups.ranks, outer);
  replicas_->set_levels(groups.replicas, outer);
  shards_->set_levels(groups.shards);
  tensor_->set_levels(*groups.tensor);
  context_->set_levels(*groups.context);
  pipeline_->set_levels(*groups.pipeline);
  experts_->set_levels(*groups.experts);
  expert_shards_->set_levels(*groups.expert_shards);
}

void ReplicaMesh::switch_to_quorum() {
  is_alone_ = false;
  if (quorum_ == nullptr || has_only_counterparts(*met_)) {
    switch_to(inner_, quorum_.get());
    return;
  }
  switch_to(parallel_groups(*quorum_, met_->mesh));
  if (replicas_->size() == quorum_->size()) {
    replicas_->set_levels(*quorum_);  // the same ranks, with their waits monitored
  }
}

void ReplicaMesh::meet(std::unique_ptr<MetRanks> met) {
  leave();
  met_ = std::move(met);
  const Ranks& ranks = met_->ranks;
  if (ranks.size() > 1) {
    std::vector<int> members(static_cast<std::size_t>(ranks.size()));
    std::iota(members.begin(), members.end(), 0);
    quorum_ = std::make_unique<CrossReplicaGroup>(ranks.subgroup("all", members), *ranks.watch(),
                                                  /*defers_errors=*/has_only_counterparts(*met_));
  }
  switch_to_quorum();
}

void ReplicaMesh::leave() {
  switch_to(inner_);
  quorum_.reset();
  met_.reset();
}

bool ReplicaMesh::has_failed() const {
  return quorum_ != nullptr && quorum_->has_failed();
}

void ReplicaMesh::alone(const std::function<void()>& work) {
  if (std::exchange(is_alone_, true)) {
    work();
    return;
  }
  switch_to(inner_);
  try {
    work();
  } catch (...) {
    switch_to_quorum();
    throw;
  }
  switch_to_quorum();
}

ProcessGroup& ReplicaMesh::counterparts() {
  if (inner_.ranks.size() > 1 && !is_hierarchical_) {
    fail_usage("fault_tolerance.should_quantize and fragment_sync_delay need ReplicaTopology::kHierarchical in the recipe");
  }
  if (quorum_ == nullptr || (is_hierarchical_ && !has_only_counterparts(*met_))) {
    return *this_rank_;
  }
  return *quorum_;
}

}  // namespace rhea
