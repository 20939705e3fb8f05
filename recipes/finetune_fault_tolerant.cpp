// Fine-tunes on several machines, any of which may be killed and rejoin while the others continue. They share no file system.
//
//   rhea lighthouse --min_replicas 1
//   rhea run finetune_fault_tolerant model.path=MODEL dataset.path=chats.jsonl job.dump_folder=a fault_tolerance.replica_id=0
//   rhea run finetune_fault_tolerant model.path=MODEL dataset.path=chats.jsonl job.dump_folder=b fault_tolerance.replica_id=1
//
// The replicas split each batch and all-reduce the gradients of what is trained. If one fails, the others retry the same batch,
// so each folder ends with the result of finetune.cpp.

#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void finetune(const FinetuneReplicaConfig& given) {
  const World world = build_world(given);
  const FinetuneReplicaConfig config = for_this_replica(given, world.size());
  const FinetunePlan plan(config, world);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);  // the ranks of the current quorum
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());             // each quorum divides the global batch anew
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes
  ReplicaEvaluator evaluator(plan, run, replica_mesh);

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
    FinetuneReplicaConfig config;
    if (parse_finetune_config(config, {"finetune_fault_tolerant", "fine-tune with replicas that may fail and rejoin"}, argc,
                              argv)) {
      finetune(config);
    }
  });
}
