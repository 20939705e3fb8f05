// Pre-trains with replica groups that may be killed and rejoin while the others continue.
//
//   rhea lighthouse --min_replicas 1
//   rhea run pretrain_fault_tolerant --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=0
//   rhea run pretrain_fault_tolerant --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=1
//
// The groups split each batch and all-reduce their gradients. If one fails, the others retry the same batch, so the weights are
// those of pretrain.cpp whatever fails.

#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void pretrain(const FaultTolerantConfig& given) {
  const World world = build_world(given);
  const FaultTolerantConfig config = for_this_group(given, world.size());
  const PretrainPlan plan(config, world);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);  // the ranks of the current quorum
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());             // each quorum divides the global batch anew
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  // A step has two halves. `compute` holds every collective between replicas and may fail; `update` runs once all have its
  // result. A replica that rejoins replays `update`, so state of your own changes there.
  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    losses = compute_gradients(run, microbatches, cross_entropy);
    return compute_global_losses(run, losses);
  };
  const auto update = [&](const StepTotals& totals) {
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    return run_optimizer_step(run, run.learning_rate(), totals);
  };

  auto replicas = build_replicas(config.fault_tolerance, plan, run, replica_mesh, compute, update);
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    const Update outcome = update(*totals);
    end_step(run, *replicas, replica_mesh, losses, *totals, outcome, run.learning_rate());
  }
  end_run(run, std::move(replicas));
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    FaultTolerantConfig config;
    if (parse_config(config, {"pretrain_fault_tolerant", "pre-train with replica groups that may fail and rejoin"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
