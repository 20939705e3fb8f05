// dpo.cpp on replicas that may be killed and rejoin. It starts and works as finetune_fault_tolerant.cpp does.
//
//   rhea lighthouse --min_replicas 1
//   rhea run dpo_fault_tolerant model.path=MODEL dataset.path=pairs.jsonl job.dump_folder=a fault_tolerance.replica_id=0
//   rhea run dpo_fault_tolerant model.path=MODEL dataset.path=pairs.jsonl job.dump_folder=b fault_tolerance.replica_id=1

#include <rhea/finetune/dpo/preference_objective.h>
#include <rhea/finetune/dpo/reference.h>
#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void dpo(const WithReplicas<DpoConfig>& given) {
  const World world = build_world(given);
  const auto config = for_this_replica(given, world.size());
  const FinetunePlan plan(config, world);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  // Any pair may come to this replica, so each computes all reference log-probs.
  const LogprobTable reference = compute_reference_logprobs(config, plan.base(), plan.provenance(), run);
  run.context().objective = preference_objective(config.dpo, reference, loaders.validation(), world.group());
  ReplicaEvaluator evaluator(plan, run, replica_mesh, reward_accuracy_metric());

  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    const Objective objective = preference_objective(config.dpo, reference, microbatches, *model.layout().ranks);
    losses = compute_gradients(run, microbatches, objective);
    return compute_global_losses(run, losses);
  };
  const auto update = [&](const StepTotals& totals) {
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    return run_optimizer_step(run, run.learning_rate(), totals);
  };

  auto replicas = build_replicas(config.fault_tolerance, plan, run, replica_mesh, compute, update, &evaluator);
  while (const auto totals = compute_with_quorum(run, *replicas, run.schedule())) {
    const Update outcome = update(*totals);
    end_step(run, *replicas, replica_mesh, losses, *totals, outcome, run.learning_rate());
    evaluator.evaluate_if_due();
  }
  end_run(run, std::move(replicas), evaluator);
  write_results(plan, evaluator.alone());
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    WithReplicas<DpoConfig> config;
    if (parse_config_for_data(config, {"dpo", "DPO with replicas that may fail and rejoin"}, argc, argv)) {
      dpo(config);
    }
  });
}
