#include "rhea/parallel/sharding.h"

#include "rhea/models/model.h"
#include "rhea/parallel/frozen_weights.h"
#include "rhea/peft/merged_weights.h"

#include <algorithm>

namespace rhea {
namespace {

void share_frozen_shard(Parameter& parameter, const Model& owner) {
  const auto found = std::ranges::find(owner.parameters(), parameter.name, &Parameter::name);
  if (found == owner.parameters().end() || parameter.token_rows || !is_frozen_shard(*found) ||
      !found->host.tensor.is_same(parameter.tensor)) {
    return;
  }
  parameter.host = parameter.weight();
  parameter.shard = found->shard;
  parameter.tensor = parameter.shard;
}

}  // namespace

void shard_frozen_model(Model& model, const ParallelGroups& groups, at::Device device, const Model* owner) {
  const Sharding* like = owner != nullptr ? owner->sharding() : nullptr;
  parallelize(model, groups, {.pipeline = like != nullptr ? like->pipeline : PipelineOptions()});
  for (Parameter& parameter : model.parameters()) {
    if (is_adapter_parameter(parameter)) {
      parameter.shard.reset();
      parameter.placement = {};
    } else if (like != nullptr) {
      share_frozen_shard(parameter, *owner);
    }
  }
  if (like != nullptr) {
    model.sharding()->peers = like->peers;
  }
  move_shards(model, device);
}

void gather_to_evaluate(const Model& model, const Layout& layout) {
  if (!stays_sharded_to_evaluate(model)) {
    gather_weights(layout);
  }
}

bool stays_sharded_to_evaluate(const Model& model) {
  return model.sharding() != nullptr && !model.sharding()->gathers_to_evaluate;
}

}  // namespace rhea
