#include "rhea/parallel/full_weights.h"

#include "rhea/parallel/collectives.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/pipeline.h"

#include <algorithm>

namespace rhea {

at::Tensor gather_parameter(const Model& model, const Parameter& parameter, const Layout& layout) {
  at::Tensor values = parameter.kept().detach();
  if (!parameter.is_sharded()) {
    return values;
  }
  layout.exchange->keep_writes();
  const Placement& placement = parameter.placement;
  const bool is_expert = layout.experts != nullptr && is_expert_stack(parameter);
  if (placement.is_present && layout.shards != nullptr) {
    values = all_gather_rows(values, parameter.local_shape().front(), *(is_expert ? layout.expert_shards : layout.shards));
  }
  if (placement.is_present && placement.size > 1) {
    ProcessGroup& slices = *(is_expert ? layout.experts : layout.tensor);
    values = all_gather_along(values, placement.dim, parameter.shape[placement.dim], slices);
  }
  if (layout.pipeline) {
    const int owner = layout.pipeline->rank_of(model.unit_of(parameter));
    values = layout.pipeline->group().rank() == owner ? values : values.new_empty(parameter.shape);
    layout.pipeline->group().broadcast(values, owner);
  }
  return values;
}

bool FullWeights::has_frozen_shards() const {
  return std::ranges::any_of(model_.parameters(), is_frozen_shard);
}

void FullWeights::suspend_hooks() {
  hooks_ = model_.hooks();
  std::erase_if(model_.hooks(), [](const Model::Hooks& hook) { return !hook.is_innermost; });
  for (Linear& linear : model_.linears()) {
    slices_.push_back(std::exchange(linear.slices, 1));
  }
}

// A second call refreshes only what is trained: an adapter may have been merged into the frozen weights since.
void FullWeights::gather(const Layout& layout, at::Device device) {
  if (!std::exchange(is_gathered_, true)) {
    layout.exchange->reshard();
    suspend_hooks();
    for (Parameter& parameter : model_.parameters()) {
      if (parameter.is_sharded() || is_frozen_shard(parameter)) {
        local_tensors_.emplace_back(&parameter, parameter.tensor);
      }
      parameter.tensor = is_frozen_shard(parameter) ? parameter.host.tensor.to(device) : parameter.tensor;
    }
  }
  for (Parameter& parameter : model_.parameters()) {
    if (parameter.is_sharded()) {
      const at::Tensor full = gather_parameter(model_, parameter, layout);
      parameter.tensor = full.to(device, model_.compute_dtype()).detach().set_requires_grad(parameter.tensor.requires_grad());
    }
  }
  move_replicated(model_, device);
}

void FullWeights::release() {
  if (!std::exchange(is_gathered_, false)) {
    return;
  }
  for (const auto& [parameter, tensor] : std::exchange(local_tensors_, {})) {
    const bool is_trained = parameter->is_trained();
    parameter->tensor = parameter->has_master_shard() ? tensor.set_requires_grad(is_trained) : tensor;
  }
  model_.hooks() = std::exchange(hooks_, {});
  for (std::size_t i = 0; i < slices_.size(); ++i) {
    model_.linears()[i].slices = slices_[i];
  }
  slices_.clear();
}

}  // namespace rhea
