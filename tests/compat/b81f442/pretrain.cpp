// Pre-training: a language model from scratch (or from a checkpoint) on text.
//
//   rhea run pretrain --config configs/llama3/debugmodel.toml dataset.path=my_texts/ training.steps=100
//
// What this file is: the whole loop, in reading order, made of free functions that each can be used alone. Copy it
// (rhea cp pretrain my_pretrain.cpp), change what you like, and run it (rhea run my_pretrain.cpp --config ...).
// What it is not: a framework. There is no base class and no hook; whoever needs another step writes another line.
//
// Numbers: the loss is the sum of cross entropy over all targets of a step (all microbatches, all ranks) divided by their
// number, so nothing depends on how the batch is cut. The same configuration gives the same bits, also after kill -9.

#include <rhea/config/parse.h>
#include <rhea/config/pretrain_config.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/parallel/layout.h>
#include <rhea/train/build.h>
#include <rhea/train/checkpointer.h>
#include <rhea/train/gradients.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/profiler.h>
#include <rhea/train/program.h>
#include <rhea/train/progress.h>
#include <rhea/train/run_folder.h>
#include <rhea/train/run_length.h>
#include <rhea/train/run_log.h>
#include <rhea/train/sample.h>
#include <rhea/train/step.h>
#include <rhea/train/training_state.h>
#include <rhea/train/validate.h>

using namespace rhea;

namespace {

void pretrain(const PretrainConfig& config) {
  install_stop_signals();

  // Who takes part, and which part of the batch is this rank's.
  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);
  check_memory(config, world);  // refused now rather than killed later

  // Where everything goes. If it holds a run already, that one goes on, with its model's tokenizer.
  RunFolder folder(config, world);

  // Text -> tokens -> rows. Tokenised once, then mapped from a cache; prefetched by a thread.
  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);

  // The model is built on the meta device (shapes only), then given its first values: the same on any number of ranks.
  const auto model = build_model(config, tokenizer->vocab_size());
  MixedPrecision precision(config.training.mixed_precision_param, *model, world.device());
  const Layout layout = parallelize(*model, world, mesh, parallel_options(config));
  model->materialize(world.device(), static_cast<std::uint64_t>(config.debug.seed));
  model->set_recompute_every(recompute_every(config.activation_checkpoint));

  // How gradients become updates.
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  // Where the run stands, and how far it may go.
  Progress progress;
  const Budget budget = build_budget(config.training, *model, batch_dim.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get()};
  Checkpointer checkpointer(config, world, layout, folder, *tokenizer);
  const auto resumed_step = checkpointer.load(state);

  RunLog log(config, world, *model, *tokenizer, resumed_step);
  Profiler profiler(profiler_options(config), world.rank(), world.device());
  const TrainingClock clock(progress.seconds);
  const auto run_validation = [&] {
    const auto result = validate(*model, *validation, config.validation.steps, layout, world.device());
    progress.stopped = !result;
    if (result) {
      log.log(progress, *result);
    }
  };

  progress.stopped = stop_requested_anywhere(world.group());
  while (should_continue_training(progress, budget)) {
    profiler.begin_step(progress.step + 1);
    // The learning rate has decayed when the first budget ends the run, or the data its epochs.
    plan_run_length(progress, budget, loader->steps_left(), schedule);
    // All of this step's microbatches: the number of targets must be known before the first backward pass.
    const auto batches = loader->next_step();
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, world.device());

    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision);
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    const StepTotals totals = agree_on_step(losses, norm, clock.seconds(), layout);

    // From here to the next step, no rank speaks to another.
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);
    advance(progress, totals, update, *model, config.training.seq_len);

    log.count_step(progress, budget, losses, loader->waited_seconds());
    if (log.is_due(progress, budget)) {
      progress.loss = totals.loss;
      log.log(progress, totals, lr);
    }
    profiler.end_step(progress.step);
    checkpointer.save_if_due(state);  // before anything that takes long
    if (validation && progress.step % config.validation.freq == 0 && !progress.stopped) {
      run_validation();
    }
  }

  const std::string last_checkpoint = checkpointer.finish(state, /*run_is_complete=*/!progress.stopped);
  if (validation && progress.step % config.validation.freq != 0 && !progress.stopped) {
    run_validation();
  }
  log.finish(progress, budget, last_checkpoint);
  profiler.finish(model->compute_dtype());
  if (config.metrics.final_sample_tokens > 0 && !progress.stopped) {
    print_sample(*model, layout, *tokenizer, config.metrics.final_sample_tokens, static_cast<std::uint64_t>(config.debug.seed));
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "train a language model from scratch, or continue training one"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
