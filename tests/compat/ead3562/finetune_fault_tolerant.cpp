// Fine-tunes on several machines, any of which may be killed and rejoin while the others continue. They share no file system.
//
//   rhea lighthouse --min_replicas 1
//   rhea run finetune_fault_tolerant model.path=MODEL dataset.path=chats.jsonl job.dump_folder=a fault_tolerance.replica_id=0
//   rhea run finetune_fault_tolerant model.path=MODEL dataset.path=chats.jsonl job.dump_folder=b fault_tolerance.replica_id=1
//
// The replicas split each batch and all-reduce the gradients of what is trained. If one fails, the others retry the same batch,
// so each folder ends with the result of finetune.cpp.

#include <rhea/ft/finetune/finetune_replicas.h>
#include <rhea/recipe.h>

using namespace rhea;

namespace {

void finetune(const FinetuneReplicaConfig& given) {
  install_stop_signals();
  const World world(world_options(given));
  const FinetuneReplicaConfig config = for_this_replica(given, world.size());
  const Mesh mesh = build_mesh(world, config.parallelism);
  ReplicaMesh replica_mesh(world, mesh);  // the ranks of the current quorum
  RunFolder folder(config, world);

  Pretrained base = open_base_model(config, folder);
  const auto tokenizer = build_tokenizer(config.tokenizer, base.tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const Provenance plan = plan_finetune(config, folder, base, dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, BatchDimInfo{});  // every replica reads the global batch
  const auto validation = build_validation_loader(config, dataset, *tokenizer, BatchDimInfo{});

  const auto model = build_model(base, config.training.seq_len);
  require_embeddings(dataset, *tokenizer, *model);
  MixedPrecision precision = prepare_model(*model, config, world, mesh, base, plan).precision;
  const Layout layout(replica_mesh.groups().ranks);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  Progress progress;
  const Budget budget = build_budget(config.training, *model, /*batch_dim_size=*/1);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get(), fingerprint(*model)};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});
  run.checkpointer.add_file(kProvenanceName, provenance_json(plan));
  const FinetuneParts parts{world, layout, *tokenizer, state, run.validation, run.checkpointer, run.log};
  ReplicaEvaluator evaluator(config, base, parts, folder, replica_mesh);

  // A step has two halves. `compute` holds every collective between replicas and may fail; `update` runs once all have its
  // result.
  StepLosses losses;
  const auto current_lr = [&] { return config.optimizer.lr * schedule.factor(progress.schedule_step); };
  const auto compute = [&](std::span<const Microbatch> microbatches) {
    auto loss = with_dropout(cross_entropy, *model, config.adapter.dropout, config.debug.seed, progress.step);
    losses = compute_gradients(*model, microbatches, layout, precision, std::move(loss));
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    return compute_global_losses(losses, norm, run.clock.seconds(), layout);
  };
  const auto update = [&](const StepTotals& totals) {
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    return run_optimizer_step(*optimizer, current_lr(), precision, guard.get(), totals, progress);
  };

  auto replicas = build_replicas(config, plan, run, replica_mesh, schedule, evaluator, compute, update);
  while (const auto totals = compute_with_quorum(run, *replicas, schedule)) {
    const Update outcome = update(*totals);
    end_step(run, *replicas, replica_mesh, losses, *totals, outcome, current_lr());
    evaluator.evaluate_if_due();
  }
  end_run(run, std::move(replicas));
  evaluator.alone().evaluate_last_step();
  evaluator.alone().restore_best();
  write_results(config, base, parts, evaluator.alone());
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
