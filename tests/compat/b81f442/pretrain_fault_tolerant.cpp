// Pre-training by replica groups that may be killed and come back while the others go on.
//
//   rhea lighthouse --min_replicas 1
//   rhea run pretrain_fault_tolerant --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=0
//   rhea run pretrain_fault_tolerant --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=1
//
// A step is an attempt: the groups share its rows and add up their gradients. If one is lost meanwhile, nothing has changed, and
// those that are left take the same rows again. So the weights are those that pretrain gives, whatever fails. What differs from
// pretrain.cpp is marked with //*.

#include <rhea/config/parse.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/replica_mesh.h>
#include <rhea/ft/replicas/replicas.h>
#include <rhea/parallel/layout.h>
#include <rhea/train/build.h>
#include <rhea/train/checkpointer.h>
#include <rhea/train/gradients.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/program.h>
#include <rhea/train/run_folder.h>
#include <rhea/train/run_length.h>
#include <rhea/train/run_log.h>
#include <rhea/train/validate.h>

using namespace rhea;

namespace {

void pretrain(const FaultTolerantConfig& given) {
  install_stop_signals();
  const World world(world_options(given));
  const FaultTolerantConfig config = for_this_group(given, world.size());  //*
  const Mesh mesh = build_mesh(world, config.parallelism);
  ReplicaMesh replica_mesh(world, mesh);  //* the ranks of all replica groups, which change
  const BatchDimInfo whole_batch{};       //* every rank reads all rows, and takes its share of them
  check_memory(config, world);
  RunFolder folder(config, world);

  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, whole_batch);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim_info(mesh));

  const auto model = build_model(config, tokenizer->vocab_size());
  MixedPrecision precision(config.training.mixed_precision_param, *model, world.device());
  const Layout layout = parallelize(*model, replica_mesh.groups(), parallel_options(config));  //*
  model->materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  model->set_recompute_every(recompute_every(config.activation_checkpoint));
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  Progress progress;
  const Budget budget = build_budget(config.training, *model, whole_batch.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get()};
  Checkpointer checkpointer(config, world, layout, folder, *tokenizer);
  const auto resumed_step = checkpointer.load(state);
  RunLog log(config, world, *model, *tokenizer, resumed_step);
  const TrainingClock clock(progress.seconds);

  //* The loop in four functions: a group that comes back makes the others' steps with them.
  StepLosses losses;
  std::unique_ptr<Replicas> replicas;
  const auto goes_on = [&] { return should_continue_training(progress, budget); };
  const auto read = [&] {
    plan_run_length(progress, budget, loader->steps_left(), schedule);
    return loader->next_step();
  };
  const auto add_up = [&](std::span<const Microbatch> microbatches) {  //* all that groups say to each other
    losses = compute_gradients(*model, microbatches, layout, precision);
    return agree_on_step(losses, gradient_norm(*model, layout, norm_type(config.training)), clock.seconds(), layout);
  };
  const auto update = [&](const StepTotals& totals) {
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update made = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);
    advance(progress, totals, made, *model, config.training.seq_len);
    progress.stopped = replicas->is_leaving();  //* the others go on
    progress.loss = log.is_due(progress, budget) ? totals.loss : progress.loss;
    return lr;
  };

  replicas = std::make_unique<Replicas>(replica_options(config), world, replica_mesh, layout, state,
                                        StepFunctions{goes_on, read, add_up, update});  //*
  while (replicas->begin_step()) {                     //* with whom; if they are further, this group has their state now
    const DataPosition position = loader->position();  //*
    const auto batches = read();
    if (!batches) {
      break;
    }
    const auto totals = replicas->attempt(*batches);  //*
    if (!totals) {                                    //*
      loader->seek(position);
      continue;
    }
    const double lr = update(*totals);

    log.count_step(progress, budget, losses, loader->waited_seconds());
    if (log.is_due(progress, budget)) {
      log.log(progress, *totals, lr);
    }
    if (replicas->saves()) {  //*
      checkpointer.save_if_due(state);
    }
    if (validation && progress.step % config.validation.freq == 0 && !progress.stopped) {
      replica_mesh.alone([&] {  //* each group for itself
        if (const auto result = validate(*model, *validation, config.validation.steps, layout, world.device())) {
          log.log(progress, *result);
        }
      });
    }
  }

  progress.stopped = replicas->is_leaving();
  const bool saves = replicas->saves();  //*
  replicas.reset();                      //* before what takes long: the others do not wait
  log.finish(progress, budget, saves ? checkpointer.finish(state, /*run_is_complete=*/!progress.stopped) : "");
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    FaultTolerantConfig config;
    if (parse_config(config, {"pretrain_fault_tolerant", "pre-train in groups that may fail and come back"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
