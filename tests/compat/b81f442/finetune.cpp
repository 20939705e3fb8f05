// Fine-tuning: a model that exists learns from your texts, prompts or chats.
//
//   rhea run finetune model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=chats.jsonl
//
// What this file is: the loop of pretrain.cpp with another beginning, a model that has learned already, and another end, files
// that other programs open. adapter.kind=lora trains small matrices beside frozen weights; none trains all weights.
// What it is not: preference tuning or distillation. Those need another loss, and a recipe of their own.

#include <rhea/config/finetune_config.h>
#include <rhea/config/parse.h>
#include <rhea/core/stop_signal.h>
#include <rhea/distributed/world.h>
#include <rhea/parallel/layout.h>
#include <rhea/peft/dropout.h>
#include <rhea/pretrained/adapter.h>
#include <rhea/pretrained/pretrained.h>
#include <rhea/train/answers.h>
#include <rhea/train/build.h>
#include <rhea/train/checkpointer.h>
#include <rhea/train/finetuned_model.h>
#include <rhea/train/gradients.h>
#include <rhea/train/memory/memory_check.h>
#include <rhea/train/mixed_precision.h>
#include <rhea/train/profiler.h>
#include <rhea/train/program.h>
#include <rhea/train/progress.h>
#include <rhea/train/run_folder.h>
#include <rhea/train/run_length.h>
#include <rhea/train/run_log.h>
#include <rhea/train/step.h>
#include <rhea/train/training_state.h>
#include <rhea/train/validate.h>

using namespace rhea;

namespace {

void finetune(const FinetuneConfig& config) {
  install_stop_signals();

  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);

  // Where everything goes. If it holds a run already, that one goes on.
  RunFolder folder(config, world);

  // Shape, weights, tokenizer, chat template and end tokens come from one place.
  Pretrained base = open_pretrained(config.model.path);
  const auto tokenizer = build_tokenizer(config.tokenizer, base.tokenizer);

  // Chats -> tokens -> rows, with targets where the assistant speaks.
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  learn_answer_end(base, config.dataset, dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);

  // Frozen weights are the file itself, mapped into memory. What is trained is added to them, or made of them.
  const auto model = build_model(base, config.training.seq_len);
  require_embeddings(dataset, *tokenizer, *model);
  MixedPrecision precision(config.training.mixed_precision_param, *model, world.device());
  const Layout layout = parallelize(*model, world, mesh, parallel_options(config));
  load_weights(*model, base, world.device());
  load_adapter(*model, base);  // if it has one, that is trained further
  check_memory(config, *model, world);
  make_trainable(*model, config.adapter, static_cast<std::uint64_t>(config.debug.seed));
  model->set_recompute_every(recompute_every(config.activation_checkpoint));

  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  Progress progress;
  const Budget budget = build_budget(config.training, *model, batch_dim.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get(), fingerprint(*model)};
  Checkpointer checkpointer(config, world, layout, folder, *tokenizer);  // keeps what is trained, not the base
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
    plan_run_length(progress, budget, loader->steps_left(), schedule);
    const auto batches = loader->next_step();
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, world.device());

    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision,
                                                with_dropout(cross_entropy, *model, config.adapter.dropout,
                                                             static_cast<std::uint64_t>(config.debug.seed), progress.step));
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    const StepTotals totals = agree_on_step(losses, norm, clock.seconds(), layout);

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
    checkpointer.save_if_due(state);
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
  if (!progress.stopped) {
    gather_weights(layout);
    if (world.rank() == 0) {
      save_finetuned(config, *model, base, progress.step);  // adapter/ and model/: what other programs open
      print_answers(config.result, *model, base, *tokenizer, validation.get());
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    FinetuneConfig config;
    if (parse_config(config, {"finetune", "teach a model that exists your texts, prompts or chats"}, argc, argv)) {
      check(config);
      finetune(config);
    }
  });
}
