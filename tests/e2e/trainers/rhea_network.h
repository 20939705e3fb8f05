// A generated trainer's model in Rhea, and the ways in which a recipe touches its parameters.
//
// FSDP may reject a use of a sharded matrix, at that call. The recipe then records it, and takes a route that all layouts have.
#pragma once

#include "tests/e2e/trainers/network.h"
#include "tests/e2e/trainers/records.h"

#include <rhea/train/plan/indexed_plan.h>

#include <map>
#include <optional>
#include <set>

namespace trainers {

// Lets the habits change a language model before it is sharded. They must outlive the config.
void customize(const Habits& habits, rhea::PretrainConfig& config);

class RheaNetwork final : public Network {
 public:
  RheaNetwork(const Habits& habits, Records& records) : habits_(habits), records_(records) {}

  // `groups`: those of replicas; none: the plan's own.
  void build(const rhea::IndexedPlan& plan, const std::optional<rhea::ParallelGroups>& groups);
  void build(const rhea::PretrainPlan& plan, const std::optional<rhea::ParallelGroups>& groups);
  rhea::TrainableModel& model() { return *model_; }

  void load_pretrained();
  void freeze_at_start();
  void enter_stage(std::int64_t step);
  rhea::TensorMap full_weights();
  // Calls `passes`, and then adds the gradients of the copies that borrowed() has made to those of the shards.
  void with_copies(const std::function<void()>& passes);

  at::Tensor own(const std::string& name) override { return find(name).tensor; }
  at::Tensor linear(const std::string& name, const at::Tensor& x) override;
  at::Tensor borrowed(const std::string& name) override;
  rhea::Tensors run_module(const rhea::Tensors& inputs) override { return forward(*model(), inputs); }
  at::Tensor hidden_states(const Examples& examples, const Pass& pass) override;
  at::Tensor token_losses(const Examples& examples, const Pass& pass) override;
  at::Tensor sum_over_ranks(const at::Tensor& values) override;
  at::Tensor share_by_gathering(const at::Tensor& terms) override;
  at::Tensor share_by_reducing(const at::Tensor& terms) override;

 private:
  std::unique_ptr<rhea::Module> build_module(bool adds);
  void add_if_missing();
  rhea::Parameter& find(const std::string& name);
  rhea::ProcessGroup& ranks() { return *model().layout().ranks; }
  bool is_accepted(const std::string& what, bool may_be_rejected, const std::function<void()>& call);
  void set_trained(const rhea::Parameter& parameter, bool is_trained);

  const Habits& habits_;
  Records& records_;
  std::optional<rhea::TrainableModel> model_;
  Pass pass_;  // for the hooks
  std::set<std::string> rejected_;
  std::map<std::string, rhea::Tensors> copies_;  // by parameter
};

}  // namespace trainers
