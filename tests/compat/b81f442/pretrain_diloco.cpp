// Pre-training by replica groups that train alone for some steps and then average their weights (DiLoCo, Local SGD): for groups
// with a slow network between them. Each may be killed and come back while the others go on.
//
//   rhea lighthouse --min_replicas 1
//   rhea run pretrain_diloco --config llama3/small dataset.path=my_texts/ fault_tolerance.replica_id=0   (and 1)
//
// A step of the run is a round of fault_tolerance.sync_steps steps. What differs from pretrain_fault_tolerant.cpp is marked with
// //*.

#include <rhea/config/parse.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/ft/config/fault_tolerant_config.h>
#include <rhea/ft/replicas/local_weights.h>
#include <rhea/ft/replicas/replicas.h>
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

void pretrain(const DilocoConfig& given) {
  install_stop_signals();
  const World world(world_options(given));
  const DilocoConfig config = for_this_group(given, world.size());
  const Mesh mesh = build_mesh(world, config.parallelism);
  ReplicaMesh replica_mesh(world, mesh);
  check_memory(config, world);
  RunFolder folder(config, world);

  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, BatchDimInfo{});  // all rows
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim_info(mesh));

  const auto model = build_model(config, tokenizer->vocab_size());
  MixedPrecision precision(config.training.mixed_precision_param, *model, world.device());
  const Layout layout = parallelize(*model, replica_mesh.groups(), parallel_options(config));
  model->materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  model->set_recompute_every(recompute_every(config.activation_checkpoint));
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LocalWeights weights(*model, config);  //* of this group, beside those that all agree on
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  Progress progress;
  const Budget budget = build_budget(config.training, *model, /*batch_dim_size=*/1);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get(), {}, &weights.outer_optimizer()};
  Checkpointer checkpointer(config, world, layout, folder, *tokenizer);
  const auto resumed_step = checkpointer.load(state);
  RunLog log(config, world, *model, *tokenizer, resumed_step);
  const TrainingClock clock(progress.seconds);
  const double norm = norm_type(config.training);
  StepLosses losses;
  std::unique_ptr<Replicas> replicas;
  const auto read = [&] {
    plan_run_length(progress, budget, loader->steps_left(), schedule);
    return loader->next_step();
  };
  const auto lr = [&] { return config.optimizer.lr * schedule.factor(progress.schedule_step); };
  const std::size_t at_once = microbatches_of_local_step(config, world.size());
  const auto train_alone = [&](std::span<const Microbatch> microbatches) {  //* the steps of a round
    std::vector<StepLosses> steps;
    bool stops = false;
    for (std::size_t first = 0; first < microbatches.size() && !stops; first += at_once) {
      const auto own = microbatches.subspan(first, std::min(at_once, microbatches.size() - first));
      steps.push_back(compute_gradients(*model, own, layout, precision));
      const StepTotals totals = agree_on_step(steps.back(), gradient_norm(*model, layout, norm), clock.seconds(), layout);
      clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
      if (totals.valid_labels > 0) {
        count_skipped(progress, run_optimizer_step(*optimizer, lr(), precision, guard.get(), totals, progress));
      }
      stops = totals.stop_requested;
    }
    return sum_of(steps);
  };
  const auto add_up = [&](std::span<const Microbatch> microbatches) {
    weights.train(progress.step, [&] {  //* unless that was done before another group was lost
      replica_mesh.alone([&] { losses = train_alone(microbatches); });
      return losses;
    });
    losses = weights.average_changes(replica_mesh.groups().replicas);
    losses.global_valid_labels = all_reduce(*layout.ranks, losses.valid_labels, ReduceOp::kSum);
    return agree_on_step(losses, gradient_norm(*model, layout, norm), clock.seconds(), layout);
  };
  const auto update = [&](const StepTotals& totals) {
    weights.update();  //*
    advance(progress, totals, Update::kMade, *model, config.training.seq_len);
    progress.stopped = replicas->is_leaving();
    progress.loss = log.is_due(progress, budget) ? totals.loss : progress.loss;
  };
  replicas =
      std::make_unique<Replicas>(replica_options(config), world, replica_mesh, layout, state,
                                 StepFunctions{[&] { return should_continue_training(progress, budget); }, read, add_up, update});
  while (replicas->begin_step()) {
    const DataPosition position = loader->position();
    const auto batches = read();
    if (!batches) {
      break;
    }
    const auto totals = replicas->attempt(*batches);
    if (!totals) {
      loader->seek(position);
      continue;
    }
    const double round_lr = lr();
    update(*totals);
    log.count_step(progress, budget, losses, loader->waited_seconds());
    if (log.is_due(progress, budget)) {
      log.log(progress, *totals, round_lr);
    }
    if (replicas->saves()) {
      checkpointer.save_if_due(state);
    }
    if (validation && progress.step % config.validation.freq == 0 && !progress.stopped) {
      replica_mesh.alone([&] {
        if (const auto result = validate(*model, *validation, config.validation.steps, layout, world.device())) {
          log.log(progress, *result);
        }
      });
    }
  }

  progress.stopped = replicas->is_leaving();
  const bool saves = replicas->saves();
  replicas.reset();
  log.finish(progress, budget, saves ? checkpointer.finish(state, /*run_is_complete=*/!progress.stopped) : "");
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    DilocoConfig config;
    if (parse_config(config, {"pretrain_diloco", "pre-train in groups that train alone for some steps, then average"}, argc,
                     argv)) {
      check(config);
      pretrain(config);
    }
  });
}
