#include "rhea/train/run/prepare_model.h"

#include "rhea/distributed/world.h"
#include "rhea/parallel/exchange.h"
#include "rhea/train/build.h"

namespace rhea {
namespace {

// Applies all that precedes the weights. `ranks` are the arguments that tell parallelize() the process groups.
template <class... Ranks>
PreparedModel configure_over(Model& model, const TrainConfig& config, at::Device device, BackwardPrecision backward,
                             const Ranks&... ranks) {
  model.set_recompute_every(recompute_every(config.activation_checkpoint));
  for (Parameter& parameter : model.parameters()) {
    if (config.training.dtype == "bfloat16" && parameter.shape.size() > 1) {
      parameter.trained_dtype = at::kBFloat16;
    }
  }
  return {.precision = MixedPrecision(config.training.mixed_precision_param, model, device, backward),
          .layout = parallelize(model, ranks..., parallel_options(config))};
}

}  // namespace

PreparedModel configure_model(Model& model, const TrainConfig& config, const World& world, const Mesh& mesh,
                              BackwardPrecision backward) {
  return configure_over(model, config, world.device(), backward, world, mesh);
}

PreparedModel configure_model(Model& model, const TrainConfig& config, const World& world, const ParallelGroups& groups,
                              BackwardPrecision backward) {
  return configure_over(model, config, world.device(), backward, groups);
}

PreparedModel prepare_model(Model& model, const TrainConfig& config, const World& world, const Mesh& mesh) {
  PreparedModel prepared = configure_model(model, config, world, mesh);
  model.materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  close_sharded_matrices(prepared.layout);
  return prepared;
}

PreparedModel prepare_model(Model& model, const TrainConfig& config, at::Device device, const ParallelGroups& groups) {
  PreparedModel prepared = configure_over(model, config, device, BackwardPrecision::kFastest, groups);
  model.materialize(device, static_cast<std::uint64_t>(config.debug.seed));
  close_sharded_matrices(prepared.layout);
  return prepared;
}

}  // namespace rhea
