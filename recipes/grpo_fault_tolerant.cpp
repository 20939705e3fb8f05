// grpo.cpp on replicas that may be killed and rejoin. It starts and works as finetune_fault_tolerant.cpp does.
//
//   rhea lighthouse --min_replicas 1
//   rhea run grpo_fault_tolerant model.path=MODEL dataset.path=sums.jsonl grpo.rewards=number job.dump_folder=a
//       fault_tolerance.replica_id=0
//
// Each replica samples and scores the groups of its own prompts. If its reward program fails, it saves and exits, and the others
// sample those prompts again.

#include <rhea/finetune/grpo/episodes.h>
#include <rhea/finetune/grpo/policy_gradients.h>
#include <rhea/finetune/grpo/reward_metric.h>
#include <rhea/finetune/grpo/rollout_steps.h>
#include <rhea/ft/build_replicas.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void grpo(const WithReplicas<GrpoConfig>& given) {
  const World world = build_world(given);
  const auto config = for_this_replica(given, world.size());
  const Reward reward = build_reward(config.grpo);

  const FinetunePlan plan(config, world);
  ReplicaMesh replica_mesh(world, plan.mesh(), ReplicaTopology::kHierarchical);
  const DataLoaders loaders(plan, BatchDimInfo{}, plan.batch_dim());
  const bool has_references = check_references(plan, loaders, reward);
  TrainableModel model = build_model(plan, replica_mesh.groups());
  const auto reference = load_reference_model(config.grpo, plan.base(), plan.provenance(), *model);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  EpisodeSampler sampler(plan, run, reward);
  RolloutLog rollout_log(config.grpo, run);
  ReplicaEvaluator evaluator(plan, run, replica_mesh, reward_metric(config.eval, reward, has_references, run));

  std::unique_ptr<Replicas> replicas;
  StepLosses losses;
  const auto compute = [&](std::span<const Microbatch> /*microbatches*/) {
    const Episodes episodes = sampler.sample(replicas->own_batches(), replicas->step_position());
    compute_advantages(episodes.rollouts(), config.grpo.scale_rewards);
    losses = compute_policy_gradients(*model, reference.get(), episodes, config, model.layout(), model.precision());
    StepTotals totals = compute_global_losses(run, losses);
    rollout_log.add(episodes, totals);
    return totals;
  };
  const auto update = [&](const StepTotals& totals) {
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    return run_optimizer_step(run, run.learning_rate(), totals);
  };

  replicas = build_replicas(config.fault_tolerance, plan, run, replica_mesh, compute, update, &evaluator);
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
    WithReplicas<GrpoConfig> config;
    if (parse_config_for_data(config, {"grpo", "GRPO with replicas that may fail and rejoin"}, argc, argv)) {
      grpo(config);
    }
  });
}
