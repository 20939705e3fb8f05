// Pre-trains with replica groups that may be killed and rejoin while the others continue.
//
//   rhea lighthouse --min_replicas 1
//   rhea run pretrain_fault_tolerant --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=0
//   rhea run pretrain_fault_tolerant --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=1
//
// The groups split each batch and all-reduce their gradients. If one fails, the others retry the same batch, so the weights are
// those of pretrain.cpp whatever fails.

#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/replica_steps.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void pretrain(const FaultTolerantConfig& given) {
  install_stop_signals();
  const World world(world_options(given));
  const FaultTolerantConfig config = for_this_group(given, world.size());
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

  Progress progress;
  const Budget budget = build_budget(config.training, *model, /*batch_dim_size=*/1);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get()};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});

  // A step has two halves. `compute` holds every collective between groups and may fail; `update` runs once all have its result.
  StepLosses losses;
  const auto current_lr = [&] { return config.optimizer.lr * schedule.factor(progress.schedule_step); };
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    losses = compute_gradients(*model, microbatches, layout, precision);
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    return compute_global_losses(losses, norm, run.clock.seconds(), layout);
  };
  const auto update = [&](const StepTotals& totals) {
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    return run_optimizer_step(*optimizer, current_lr(), precision, guard.get(), totals, progress);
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
    FaultTolerantConfig config;
    if (parse_config(config, {"pretrain_fault_tolerant", "pre-train with replica groups that may fail and rejoin"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
