// embedding.cpp on replicas that may be killed and rejoin. Each has a folder of its own, which ends with the same result.
//
//   rhea lighthouse --min_replicas 1
//   rhea run examples/recipes/embedding_fault_tolerant.cpp model.path=HuggingFaceTB/SmolLM2-135M embedding.pairs=pairs.jsonl
//       job.dump_folder=a fault_tolerance.replica_id=0

#include "embedding.h"

#include <rhea/ft/build_replicas.h>

using namespace rhea;

namespace {

void train(const WithReplicas<embedding::EmbeddingConfig>& given) {
  const World world = build_world(given);
  const auto config = for_this_replica(given, world.size());
  const embedding::Pairs pairs = embedding::read_pairs(config.pairs);
  const FinetunePlan plan(config, world, std::ssize(pairs.queries), pairs.hash);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const embedding::Encoder encoder = embedding::add_encoder(plan, *model, config.dim);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  const Objective objective = embedding::contrastive_objective(pairs, encoder, config.candidates);
  run.context().objective = objective;  // of validation

  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    losses = compute_gradients(run, microbatches, objective);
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
  write_results(plan, run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    WithReplicas<embedding::EmbeddingConfig> config;
    if (parse_config(config, {"embedding", "train text embeddings with replicas that may fail and rejoin"}, argc, argv)) {
      train(config);
    }
  });
}
