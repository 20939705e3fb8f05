#include "rhea/parallel/frozen_weights.h"

#include "rhea/checkpoint/mapped_pages.h"
#include "rhea/models/model.h"
#include "rhea/ops/device/host_copy.h"

#include <memory>

namespace rhea {
namespace {

at::Tensor frozen_shard(const Parameter& parameter) {
  const Placement& placement = parameter.placement;
  if (parameter.shape.size() > static_cast<std::size_t>(parameter.tensor.dim())) {  // quantized experts, one below the other
    return parameter.shard_of(parameter.tensor.unflatten(0, {parameter.shape[0], -1}));
  }
  if (placement.dim == 0) {
    return parameter.shard_of(parameter.tensor);
  }
  const ops::Weight columns = narrow_columns(parameter.weight(), placement.range(parameter.shape[1]), parameter.name);
  return columns.tensor.narrow(0, parameter.first_row, parameter.shard.size(0));
}

}  // namespace

void move_shards(Model& model, at::Device device) {
  const PageUnmapper unmap;
  for (Parameter& parameter : model.parameters()) {
    if (parameter.is_sharded()) {
      parameter.shard = parameter.shard.detach().to(device).set_requires_grad(true);
    }
    const bool stays_whole = !parameter.shard.defined() || parameter.token_rows;  // their ids are of the full table
    if (parameter.is_trained() || stays_whole || is_frozen_shard(parameter)) {
      continue;
    }
    parameter.host = parameter.weight();
    parameter.shard = frozen_shard(parameter).to(device).clone(at::MemoryFormat::Contiguous);
    parameter.tensor = parameter.shard;  // until FSDP makes its unit
    unmap(parameter.host.tensor);
  }
  move_replicated(model, device);
}

bool is_frozen_shard(const Parameter& parameter) {
  return !parameter.is_trained() && parameter.host.tensor.defined();
}

void move_replicated(Model& model, at::Device device) {
  for (Parameter& parameter : model.parameters()) {
    if (parameter.is_sharded() || parameter.tensor.device() == device) {
      continue;
    }
    parameter.tensor.mutable_grad().reset();
    parameter.tensor.set_data(parameter.tensor.detach().to(device));
    if (const auto rows = parameter.token_rows) {
      parameter.token_rows = std::make_shared<const ops::TokenRows>(
          ops::TokenRows{.ids = ops::to_device(rows->ids.cpu(), device), .values = rows->values});
    }
  }
}

}  // namespace rhea
