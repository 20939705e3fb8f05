// Pre-trains with DiLoCo or Local SGD. A step of the run is a round: each replica group takes fault_tolerance.sync_steps local
// steps, then all average their pseudo-gradients. Start it like pretrain_fault_tolerant.cpp; groups may fail and rejoin.

#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/local_weights.h>
#include <rhea/ft/replicas/replica_steps.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

// Takes local steps, each on `per_step` microbatches.
StepLosses train_locally(TrainingRun& run, std::span<const Microbatch> round, std::size_t per_step, double max_norm) {
  std::vector<StepLosses> steps;
  StepTotals totals;
  for (std::size_t first = 0; first < round.size() && !totals.stop_requested; first += per_step) {
    const auto microbatches = round.subspan(first, std::min(per_step, round.size() - first));
    steps.push_back(compute_gradients(run, microbatches, cross_entropy));
    totals = compute_global_losses(run, steps.back());
    clip_gradients(run.context().state.model, max_norm, totals.gradient_norm);
    if (totals.valid_labels > 0) {
      count_skipped(run.progress(), run_optimizer_step(run, run.learning_rate(), totals));
    }
  }
  return sum_of(steps);
}

void pretrain(const DilocoConfig& given) {
  const World world = build_world(given);
  const DilocoConfig config = for_this_group(given, world.size());
  const PretrainPlan plan(config, world);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);  // the ranks of the current quorum
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());             // each quorum divides the global batch anew
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LocalWeights weights(*model, config);  // this group's, beside the global parameters
  TrainingRun run(plan, loaders, model, *optimizer, &weights.outer_optimizer());

  StepLosses losses;
  const std::size_t per_step = microbatches_of_local_step(config, world.size());
  const auto compute = [&](std::span<const Microbatch> round) {
    const auto local_steps = [&](auto part) { return train_locally(run, part, per_step, config.training.max_norm); };
    losses = weights.compute_pseudo_gradients(run.progress().step, replica_mesh, round, per_step, local_steps);
    return compute_global_losses(run, losses);
  };
  const auto update = [&](const StepTotals& totals) {
    weights.update();  // the outer optimizer's step
    return totals.valid_labels > 0 ? Update::kMade : Update::kSkippedNoTargets;
  };

  auto replicas = build_replicas(config, run, replica_mesh, run.schedule(), compute, update);
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    const Update outcome = update(*totals);
    end_step(run, *replicas, replica_mesh, losses, *totals, outcome, run.learning_rate());
  }
  end_run(run, std::move(replicas));
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    DilocoConfig config;
    if (parse_config(config, {"pretrain_diloco", "pre-train with DiLoCo or Local SGD over slow networks"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
