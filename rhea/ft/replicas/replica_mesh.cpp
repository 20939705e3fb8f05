#include "rhea/ft/replicas/replica_mesh.h"

#include "rhea/distributed/world.h"

#include <string>
#include <utility>
#include <vector>

namespace rhea {

// A group whose ranks are those of another one, which can be replaced.
class ReplicaMesh::Link final : public ProcessGroup {
 public:
  explicit Link(ProcessGroup& group) : group_(&group) {}
  void switch_to(ProcessGroup& group) { group_ = &group; }

  int rank() const override { return group_->rank(); }
  int size() const override { return group_->size(); }
  void all_reduce(at::Tensor& tensor, ReduceOp op) override { group_->all_reduce(tensor, op); }
  void broadcast(at::Tensor& tensor, int root) override { group_->broadcast(tensor, root); }
  Pending all_gather(std::vector<at::Tensor> tensors) override { return group_->all_gather(std::move(tensors)); }
  Pending reduce_scatter(std::vector<at::Tensor> tensors) override { return group_->reduce_scatter(std::move(tensors)); }
  Pending all_to_all(const std::vector<at::Tensor>& outputs, const std::vector<at::Tensor>& inputs) override {
    return group_->all_to_all(outputs, inputs);
  }
  Pending send(const at::Tensor& tensor, int to, int tag) override { return group_->send(tensor, to, tag); }
  Pending recv(const at::Tensor& tensor, int from, int tag) override { return group_->recv(tensor, from, tag); }
  void barrier() override { group_->barrier(); }
  void require_all() const override { group_->require_all(); }

 private:
  ProcessGroup* group_;
};

ReplicaMesh::ReplicaMesh(const World& world, const Mesh& own) : world_(world), own_(own) {
  for (std::unique_ptr<Link>* link : {&all_, &shards_, &replicas_, &tensor_, &context_, &pipeline_, &experts_, &expert_shards_}) {
    *link = std::make_unique<Link>(world.group());
  }
  switch_to(world.group(), own);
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

void ReplicaMesh::switch_to(ProcessGroup& all, const Mesh& mesh) {
  const ParallelGroups groups = parallel_groups(all, mesh);
  all_->switch_to(all);
  shards_->switch_to(groups.shards);
  replicas_->switch_to(groups.replicas);
  tensor_->switch_to(*groups.tensor);
  context_->switch_to(*groups.context);
  pipeline_->switch_to(*groups.pipeline);
  experts_->switch_to(*groups.experts);
  expert_shards_->switch_to(*groups.expert_shards);
}

void ReplicaMesh::meet(std::unique_ptr<MetRanks> met) {
  leave();
  met_ = std::move(met);
  switch_to(met_->ranks.group(), met_->mesh);
}

void ReplicaMesh::leave() {
  switch_to(world_.group(), own_);
  met_.reset();
}

void ReplicaMesh::alone(const std::function<void()>& work) {
  switch_to(world_.group(), own_);
  work();
  if (met_) {
    switch_to(met_->ranks.group(), met_->mesh);
  }
}

}  // namespace rhea
