// distill.cpp on replicas that may be killed and rejoin. It starts and works as finetune_fault_tolerant.cpp does.
//
//   rhea lighthouse --min_replicas 1
//   rhea run distill_fault_tolerant model.path=STUDENT distill.teacher=TEACHER dataset.path=chats.jsonl job.dump_folder=a
//       fault_tolerance.replica_id=0

#include <rhea/finetune/distill/teacher.h>
#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void distill(const WithReplicas<DistillConfig>& given) {
  const World world = build_world(given);
  auto config = for_this_replica(given, world.size());
  const FinetunePlan plan(config, world);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());
  const auto teacher = build_teacher(plan, config);
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  const Objective objective = distillation_objective(config.distill, *teacher);
  run.context().objective = objective;
  ReplicaEvaluator evaluator(plan, run, replica_mesh, teacher_kl_metric(*teacher));

  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> microbatches) {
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
    WithReplicas<DistillConfig> config;
    if (parse_config_for_data(config, {"distill", "distillation with replicas that may fail and rejoin"}, argc, argv)) {
      distill(config);
    }
  });
}
