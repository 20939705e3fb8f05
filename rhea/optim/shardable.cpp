// Finds update rules that FSDP would silently change, because each rank applies them to its own shard.
#include "rhea/core/error.h"
#include "rhea/optim/optimizer.h"

#include <ATen/ops/arange.h>
#include <ATen/ops/cat.h>
#include <ATen/ops/ones.h>
#include <ATen/ops/zeros_like.h>
#include <c10/core/GradMode.h>

#include <algorithm>

namespace rhea {
namespace {

at::Tensor probe_matrix() {
  return at::arange(64, at::kFloat).square().sin().view({8, 8});
}

// Returns the change that two steps of the rule make to the first of `weights`.
at::Tensor probe_rule(const UpdateRule& rule, std::string_view name, const std::vector<at::Tensor>& weights) {
  GroupUpdate update{.names = {}, .parameters = {}, .gradients = {}, .state = {}, .step = at::ones({}), .lr = 0.1};
  update.state.resize(rule.state_names().size());
  for (const at::Tensor& weight : weights) {
    update.names.push_back(name);
    update.parameters.push_back(weight.clone());
    for (std::vector<at::Tensor>& state : update.state) {
      state.push_back(at::zeros_like(weight));
    }
  }
  for (const int frequency : {7, 13}) {
    update.gradients.clear();
    for (const at::Tensor& weight : weights) {
      update.gradients.push_back(weight.mul(frequency).cos().mul(weight));
    }
    rule.apply(update);
    update.step.add_(1);
  }
  return update.parameters.front().sub(weights.front());
}

bool is_same_change(const at::Tensor& a, const at::Tensor& b) {
  return a.allclose(b, /*rtol=*/1e-4, /*atol=*/1e-6);
}

}  // namespace

bool UpdateRule::is_shardable(std::string_view name) const {
  const c10::NoGradGuard no_grad;
  const at::Tensor weight = probe_matrix();
  const at::Tensor sharded =
      at::cat({probe_rule(*this, name, {weight.narrow(0, 0, 3)}), probe_rule(*this, name, {weight.narrow(0, 3, 5)})});
  return is_same_change(sharded, probe_rule(*this, name, {weight}));
}

bool UpdateRule::is_per_parameter(std::string_view name) const {
  const c10::NoGradGuard no_grad;
  const at::Tensor weight = probe_matrix();
  return is_same_change(probe_rule(*this, name, {weight, weight.mul(3)}), probe_rule(*this, name, {weight}));
}

void Optimizer::require_shardable(const std::vector<std::string>& sharded) const {
  for (const Group& group : groups_) {
    for (const NamedTensor& parameter : group.options.parameters) {
      if (std::ranges::count(sharded, parameter.name) > 0 && !group.options.rule->is_shardable(parameter.name)) {
        fail_usage(
            "the update rule of {} is not elementwise, which this recipe does not support under FSDP. Use DDP: "
            "parallelism.data_parallel_shard_degree=1",
            parameter.name);
      }
    }
  }
}

}  // namespace rhea
