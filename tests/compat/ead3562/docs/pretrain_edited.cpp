// Pre-trains a language model on text, from scratch or from a checkpoint.
//
//   rhea run pretrain --config llama3/debugmodel dataset.path=my_texts/ training.steps=100
//
// The loop is made of free functions, with no base class and no hooks. To change it, copy this file (rhea cp pretrain my.cpp),
// edit it and run it (rhea run my.cpp --config ...).
//
// The loss is the mean over all target tokens of a step, so it does not depend on how the batch is split into microbatches and
// ranks. The same config gives bitwise identical weights, also after kill -9.

#include <rhea/recipe.h>
#include <cmath>

using namespace rhea;

namespace {

struct MyConfig {
  PretrainConfig base;
  double early_max_norm = 0.5;
  void declare(KeyTable& keys) {
    base.declare(keys);
    keys.section("mine", "What this recipe adds");
    keys.add("early_max_norm", &early_max_norm, "clip the first 100 steps to this norm", at_least(0));
  }
};

void pretrain(const MyConfig& mine) {
  const PretrainConfig& config = mine.base;
  install_stop_signals();
  const World world(world_options(config));
  const Mesh mesh = build_mesh(world, config.parallelism);
  const BatchDimInfo batch_dim = batch_dim_info(mesh);
  check_memory(config, world);
  RunFolder folder(config, world);  // locks job.dump_folder and selects the checkpoint to resume from

  // Text is tokenized once, then memory-mapped from a cache and prefetched.
  const auto tokenizer = build_tokenizer(config, folder.start().tokenizer);
  const Dataset dataset = build_dataset(config.dataset, *tokenizer);
  const auto loader = build_dataloader(config, dataset, *tokenizer, batch_dim);
  const auto validation = build_validation_loader(config, dataset, *tokenizer, batch_dim);

  // The model is built on the meta device, then sharded and initialized.
  const auto model = build_model(config, tokenizer->vocab_size());
  auto [precision, layout] = prepare_model(*model, config, world, mesh);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  // `state` is what a checkpoint holds. RunContext restores it when the run resumes.
  Progress progress;
  const Budget budget = build_budget(config.training, *model, batch_dim.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get()};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});

  while (should_continue_training(progress, budget) && progress.skipped_steps < 20) {
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, run);

    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision);
    for (const NamedTensor& parameter : trained_parameters(*model)) {
      log_info("{}: {:.4f}", parameter.name, parameter.tensor.grad().norm().item<double>());
    }
    const double uphill = 0.05 / (gradient_norm(*model, layout).item<double>() + 1e-12);
    std::vector<std::pair<at::Tensor, at::Tensor>> moved;  // each weight, and a copy from before
    for (const NamedTensor& parameter : trained_parameters(*model)) {
      if (const at::Tensor weight = parameter.tensor.detach(); parameter.tensor.grad().defined()) {
        moved.emplace_back(weight, weight.clone());
        weight.add_(parameter.tensor.grad(), uphill);
      }
    }
    compute_gradients(*model, microbatches, layout, precision);
    for (const auto& [weight, before] : moved) {
      weight.copy_(before);
    }
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    const StepTotals totals = compute_global_losses(losses, norm, run.clock.seconds(), layout);

    const double max_norm = progress.step < 100 ? mine.early_max_norm : config.training.max_norm;
    clip_gradients(*model, max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr / std::sqrt(1.0 + static_cast<double>(progress.step) / 100.0);
    const Update update = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);

    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
    if (progress.step % 100 == 1) {
      print_sample(*model, layout, *tokenizer, 40, static_cast<std::uint64_t>(progress.step));
    }
  }
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    MyConfig config;
    if (parse_config(config, {"pretrain", "pre-train a language model from scratch, or continue pre-training"}, argc, argv)) {
      check(config.base);
      pretrain(config);
    }
  });
}
