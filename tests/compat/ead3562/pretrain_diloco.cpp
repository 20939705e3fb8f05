// Pre-trains with DiLoCo or Local SGD. A step of the run is a round: each replica group takes fault_tolerance.sync_steps local
// steps, then all average their pseudo-gradients. Start it like pretrain_fault_tolerant.cpp; groups may fail and rejoin.

#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/local_weights.h>
#include <rhea/ft/replicas/replica_steps.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

// Takes the local steps of one round, each on `per_step` microbatches.
StepLosses train_locally(RunContext& run, std::span<const Microbatch> round, std::size_t per_step, double lr) {
  const TrainingState& state = run.state;
  std::vector<StepLosses> steps;
  StepTotals totals;
  for (std::size_t first = 0; first < round.size() && !totals.stop_requested; first += per_step) {
    const auto microbatches = round.subspan(first, std::min(per_step, round.size() - first));
    steps.push_back(compute_gradients(state.model, microbatches, run.layout, state.precision));
    const at::Tensor norm = gradient_norm(state.model, run.layout, norm_type(run.config.training));
    totals = compute_global_losses(steps.back(), norm, run.clock.seconds(), run.layout);
    clip_gradients(state.model, run.config.training.max_norm, totals.gradient_norm);
    if (totals.valid_labels > 0) {
      const Update update = run_optimizer_step(state.optimizer, lr, state.precision, state.guard, totals, state.progress);
      count_skipped(state.progress, update);
    }
  }
  return sum_of(steps);
}

void pretrain(const DilocoConfig& given) {
  install_stop_signals();
  const World world(world_options(given));
  const DilocoConfig config = for_this_group(given, world.size());
  const Mesh mesh = build_mesh(world, config.parallelism);
  ReplicaMesh replica_mesh(world, mesh);  // the ranks of the current quorum
  check_memory(config, world);
  RunFolder folder(config, world);

  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, BatchDimInfo{});  // every rank reads the global batch
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim_info(mesh));

  const auto model = build_model(config, tokenizer->vocab_size());
  auto [precision, layout] = prepare_model(*model, config, world, replica_mesh.groups());
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);
  LocalWeights weights(*model, config);  // this group's, beside the global parameters

  Progress progress;
  const Budget budget = build_budget(config.training, *model, /*batch_dim_size=*/1);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get(), {}, &weights.outer_optimizer()};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});

  StepLosses losses;
  const std::size_t per_step = microbatches_of_local_step(config, world.size());
  const auto current_lr = [&] { return config.optimizer.lr * schedule.factor(progress.schedule_step); };
  const auto compute = [&](std::span<const Microbatch> round) {
    weights.train(progress.step, [&] {  // not repeated when the round is retried
      replica_mesh.alone([&] { losses = train_locally(run, round, per_step, current_lr()); });
      return losses;
    });
    losses = weights.average_changes(replica_mesh.groups().replicas);
    losses.global_valid_labels = all_reduce(*layout.ranks, losses.valid_labels, ReduceOp::kSum);
    return compute_global_losses(losses, gradient_norm(*model, layout, norm_type(config.training)), run.clock.seconds(), layout);
  };
  const auto update = [&](const StepTotals& /*totals*/) {
    weights.update();  // the outer optimizer's step
    return Update::kMade;
  };

  auto replicas = build_replicas(config, run, replica_mesh, schedule, compute, update);
  while (const auto totals = compute_with_quorum(run, *replicas, schedule)) {
    const Update outcome = update(*totals);
    end_step(run, *replicas, replica_mesh, losses, *totals, outcome, current_lr());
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
