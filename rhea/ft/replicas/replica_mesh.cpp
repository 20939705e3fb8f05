#include "rhea/ft/replicas/replica_mesh.h"

#include "rhea/core/error.h"
#include "rhea/distributed/world.h"
#include "rhea/ft/groups/cross_replica_group.h"
#include "rhea/ft/groups/hierarchical_group.h"

#include <c10/util/ScopeExit.h>

#include <numeric>
#include <string>
#include <utility>
#include <vector>

namespace rhea {
namespace {

bool has_only_counterparts(const MetRanks& met) {
  return met.mesh.size(kCounterpartDim) > 1;
}

// Returns null for a single rank.
std::unique_ptr<CrossReplicaGroup> group_of_all(const MetRanks& met) {
  const Ranks& ranks = met.ranks;
  if (ranks.size() == 1) {
    return nullptr;
  }
  std::vector<int> members(static_cast<std::size_t>(ranks.size()));
  std::iota(members.begin(), members.end(), 0);
  return std::make_unique<CrossReplicaGroup>(ranks.subgroup("all", members), *ranks.watch(),
                                             /*defers_errors=*/has_only_counterparts(met));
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
       {kPipelineParallel, kDataParallelShard, kExpertParallel, kContextParallel, kTensorParallel}) {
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

void ReplicaMesh::meet(MetQuorum met) {
  leave();
  met_ = std::move(met.all);
  quorum_ = group_of_all(*met_);
  met_workers_ = std::move(met.workers);
  workers_ = met_workers_ != nullptr ? group_of_all(*met_workers_) : nullptr;
  switch_to_quorum();
}

void ReplicaMesh::leave() {
  switch_to(inner_);
  workers_.reset();
  met_workers_.reset();
  quorum_.reset();
  met_.reset();
}

void ReplicaMesh::among_workers(const std::function<void()>& work) {
  if (met_workers_ == nullptr) {
    work();
    return;
  }
  const auto swap_groups = [this] {
    std::swap(met_, met_workers_);
    std::swap(quorum_, workers_);
    switch_to_quorum();
  };
  swap_groups();
  const auto swap_back = c10::make_scope_exit(swap_groups);
  work();
  if (has_failed()) {
    workers_->defer_error();  // which is the whole quorum's group now
  }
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
