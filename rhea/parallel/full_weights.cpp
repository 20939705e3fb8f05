#include "rhea/parallel/full_weights.h"

#include "rhea/models/decoder.h"
#include "rhea/ops/stochastic_rounding.h"
#include "rhea/parallel/collectives.h"
#include "rhea/parallel/exchange.h"
#include "rhea/parallel/expert_parallel.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/parallel/pipeline.h"

#include <algorithm>
#include <array>

namespace rhea {

namespace {

// Returns room for the rank's tensor- or expert-parallel slice, with its own rows in place.
at::Tensor slice_around(const Parameter& parameter, const Layout& layout, const at::Tensor& shard) {
  if (!parameter.placement.is_present || layout.shards == nullptr) {
    return shard;
  }
  std::vector<std::int64_t> shape = shard.sizes().vec();
  shape.front() = parameter.local_shape().front();
  at::Tensor slice = shard.new_empty(shape);
  slice.narrow(0, parameter.first_row, shard.size(0)).copy_(shard);
  return slice;
}

// Fills in the rows of FSDP's other ranks, with one collective for all dense matrices.
void all_gather_slices(std::span<const Parameter* const> parameters, const std::vector<at::Tensor>& slices,
                       const Layout& layout) {
  std::vector<at::Tensor> dense;
  std::vector<at::Tensor> experts;
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    const bool is_expert = layout.experts != nullptr && is_expert_stack(*parameters[i]);
    if (parameters[i]->placement.is_present && layout.shards != nullptr) {
      (is_expert ? experts : dense).push_back(slices[i]);
    }
  }
  if (!dense.empty()) {
    layout.shards->all_gather(dense).wait();
  }
  if (!experts.empty()) {
    layout.expert_shards->all_gather(experts).wait();
  }
}

at::Tensor join_slices(const Model& model, const Parameter& parameter, const Layout& layout, at::Tensor values,
                       at::IntArrayRef shape) {
  const Placement& placement = parameter.placement;
  const bool is_expert = layout.experts != nullptr && is_expert_stack(parameter);
  const int tensor_slices = is_expert ? placement.size / layout.experts->size() : placement.size;
  if (placement.is_present && is_expert) {
    values = all_gather_along(values, 0, shape[0] / tensor_slices, *layout.experts);
  }
  if (placement.is_present && tensor_slices > 1) {
    values = all_gather_along(values, placement.dim, shape[placement.dim], *layout.tensor);
  }
  if (layout.pipeline) {
    const int owner = layout.pipeline->rank_of(model.unit_of(parameter));
    values = layout.pipeline->group().rank() == owner ? values : values.new_empty(shape);
    layout.pipeline->group().broadcast(values, owner);
  }
  return values;
}

at::Tensor join_frozen_slices(const Model& model, const Parameter& parameter, const Layout& layout, const at::Tensor& slice) {
  const at::Tensor& stored = parameter.host.tensor;
  std::vector<std::int64_t> shape = parameter.shape;
  shape.back() = stored.size(-1);  // bytes, if it is quantized
  return join_slices(model, parameter, layout, slice, shape).view(stored.sizes());
}

}  // namespace

at::Tensor gather_parameter(const Model& model, const Parameter& parameter, const Layout& layout) {
  at::Tensor values = parameter.kept().detach();
  if (!parameter.is_sharded()) {
    return values;
  }
  layout.exchange->keep_writes();
  values = slice_around(parameter, layout, values);
  all_gather_slices(std::array{&parameter}, {values}, layout);
  return join_slices(model, parameter, layout, values, parameter.shape);
}

std::vector<at::Tensor> gather_matrices(const Model& model, std::span<Parameter* const> parameters, const Layout& layout) {
  std::vector<at::Tensor> slices;
  for (const Parameter* parameter : parameters) {
    const at::Tensor shard =
        parameter->is_sharded() ? ops::rounded_weights(parameter->kept().detach(), model.compute_dtype()) : parameter->shard;
    slices.push_back(slice_around(*parameter, layout, shard));
  }
  all_gather_slices(parameters, slices, layout);
  std::vector<at::Tensor> matrices;
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    const Parameter& parameter = *parameters[i];
    if (parameter.is_sharded()) {
      const at::Tensor matrix = join_slices(model, parameter, layout, std::move(slices[i]), parameter.shape);
      matrices.push_back(matrix.detach().set_requires_grad(parameter.is_trained()));
    } else {
      matrices.push_back(join_frozen_slices(model, parameter, layout, slices[i]));
    }
  }
  return matrices;
}

bool FullWeights::has_frozen_shards() const {
  return std::ranges::any_of(model_.parameters(), is_frozen_shard);
}

void FullWeights::suspend_hooks() {
  hooks_ = std::exchange(model_.hooks(), {});
  for (Linear& linear : model_.linears()) {
    slices_.push_back(std::exchange(linear.slices, 1));
  }
  if (auto* decoder = dynamic_cast<Decoder*>(&model_)) {
    moe_split_ = std::exchange(decoder->moe_split(), {});
  }
}

std::vector<Parameter*> FullWeights::suspend_layout(const Layout& layout) {
  is_gathered_ = true;
  layout.exchange->reshard();
  suspend_hooks();
  std::vector<Parameter*> sharded;
  for (Parameter& parameter : model_.parameters()) {
    if (parameter.is_sharded() || is_frozen_shard(parameter)) {
      local_tensors_.emplace_back(&parameter, parameter.tensor);
      sharded.push_back(&parameter);
    }
  }
  return sharded;
}

// A second call refreshes only what is trained: an adapter may have been merged into the frozen weights since.
void FullWeights::gather(const Layout& layout, at::Device device) {
  if (!is_gathered_) {
    for (Parameter* parameter : suspend_layout(layout)) {
      parameter->tensor = is_frozen_shard(*parameter) ? parameter->host.tensor.to(device) : parameter->tensor;
    }
  }
  for (Parameter& parameter : model_.parameters()) {
    if (parameter.is_sharded()) {
      const bool is_trained = parameter.is_trained();
      const at::Tensor full = gather_matrices(model_, std::array{&parameter}, layout).front();
      parameter.tensor = full.detach().to(device).set_requires_grad(is_trained);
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
  if (auto* decoder = dynamic_cast<Decoder*>(&model_)) {
    decoder->moe_split() = moe_split_;
  }
}

}  // namespace rhea
