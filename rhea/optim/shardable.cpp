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

// Returns the change that two steps of the rule make to `weight`.
at::Tensor probe_rule(const UpdateRule& rule, std::string_view name, const at::Tensor& weight) {
  GroupUpdate update{
      .names = {name}, .parameters = {weight.clone()}, .gradients = {}, .state = {}, .step = at::ones({}), .lr = 0.1};
  for (std::size_t i = 0; i < rule.state_names().size(); ++i) {
    update.state.push_back({at::zeros_like(weight)});
  }
  for (const int frequency : {7, 13}) {
    update.gradients = {weight.mul(frequency).cos()};
    rule.apply(update);
    update.step.add_(1);
  }
  return update.parameters.front().sub(weight);
}

}  // namespace

bool UpdateRule::is_shardable(std::string_view name) const {
  const c10::NoGradGuard no_grad;
  const at::Tensor weight = at::arange(64, at::kFloat).square().sin().view({8, 8});
  const at::Tensor sharded =
      at::cat({probe_rule(*this, name, weight.narrow(0, 0, 3)), probe_rule(*this, name, weight.narrow(0, 3, 5))});
  return sharded.allclose(probe_rule(*this, name, weight), /*rtol=*/1e-4, /*atol=*/1e-6);
}

void Optimizer::require_shardable(const std::vector<std::string>& sharded) const {
  for (const Group& group : groups_) {
    for (const NamedTensor& parameter : group.options.parameters) {
      if (std::ranges::count(sharded, parameter.name) > 0 && !group.options.rule->is_shardable(parameter.name)) {
        fail_usage(
            "the update rule of {} is not elementwise, so FSDP would change its result. Use DDP: "
            "parallelism.data_parallel_shard_degree=1",
            parameter.name);
      }
    }
  }
}

}  // namespace rhea
