#include "rhea/train/run/prepare_model.h"

#include "rhea/config/finetune_config.h"
#include "rhea/pretrained/adapter.h"
#include "rhea/pretrained/provenance.h"
#include "rhea/train/build.h"
#include "rhea/train/finetuned_model.h"
#include "rhea/train/memory/memory_check.h"
#include "rhea/train/run/chat_tokens.h"

namespace rhea {
namespace {

// Applies all that precedes the weights. `ranks` are the arguments that tell parallelize() the process groups.
template <class... Ranks>
PreparedModel configure_model(Model& model, const TrainConfig& config, at::Device device, const Ranks&... ranks) {
  model.set_recompute_every(recompute_every(config.activation_checkpoint));
  return {.precision = MixedPrecision(config.training.mixed_precision_param, model, device),
          .layout = parallelize(model, ranks..., parallel_options(config))};
}

}  // namespace

PreparedModel prepare_model(Model& model, const TrainConfig& config, const World& world, const Mesh& mesh) {
  PreparedModel prepared = configure_model(model, config, world.device(), world, mesh);
  model.materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  return prepared;
}

PreparedModel prepare_model(Model& model, const TrainConfig& config, const World& world, const ParallelGroups& groups) {
  PreparedModel prepared = configure_model(model, config, world.device(), groups);
  model.materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  return prepared;
}

PreparedModel prepare_model(Model& model, const FinetuneConfig& config, const World& world, const Mesh& mesh,
                            const Pretrained& base, const Provenance& plan) {
  PreparedModel prepared = configure_model(model, config, world.device(), world, mesh);
  load_weights(model, base, world.device());
  load_adapter(model, base);  // an existing adapter is trained further
  check_memory(config, model, world);
  const auto seed = static_cast<std::uint64_t>(config.debug.seed);
  if (config.adapter.kind == "none") {
    train_tokens(model, base, plan.trained_tokens);  // for their initialization; the next call merges them
    make_trainable(model, config.adapter, seed);
  } else {
    make_trainable(model, config.adapter, seed);  // freezes all existing parameters
    train_tokens(model, base, plan.trained_tokens);
  }
  return prepared;
}

}  // namespace rhea
