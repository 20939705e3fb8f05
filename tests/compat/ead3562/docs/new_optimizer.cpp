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

#include <ATen/TensorOperators.h>

using namespace rhea;

// Keller Jordan et al., "Muon: an optimizer for hidden layers in neural networks", 2024.
class Muon : public UpdateRule {
 public:
  std::vector<std::string> state_names() const override { return {"momentum"}; }
  bool is_shardable(std::string_view /*name*/) const override { return false; }  // needs full matrices

  void apply(const GroupUpdate& update) const override {
    for (std::size_t i = 0; i < update.parameters.size(); ++i) {
      const at::Tensor &weight = update.parameters[i], &gradient = update.gradients[i], &momentum = update.state[0][i];
      momentum.mul_(0.95).add_(gradient);
      const double scale = std::sqrt(std::max(1.0, static_cast<double>(weight.size(0)) / static_cast<double>(weight.size(1))));
      weight.mul_(1 - update.lr * update.weight_decay).add_(orthogonalize(gradient + 0.95 * momentum), -update.lr * scale);
    }
  }

 private:
  // Five steps of a Newton-Schulz iteration bring all singular values close to 1.
  static at::Tensor orthogonalize(const at::Tensor& matrix) {
    const bool tall = matrix.size(0) > matrix.size(1);
    at::Tensor x = (tall ? matrix.t() : matrix) / (matrix.norm() + 1e-7);
    for (int i = 0; i < 5; ++i) {
      const at::Tensor a = x.mm(x.t());
      x = 3.4445 * x + (2.0315 * a.mm(a) - 4.7750 * a).mm(x);
    }
    return tall ? x.t() : x;
  }
};

std::unique_ptr<Optimizer> build_muon(const Model& model) {
  ParameterGroup matrices{.rule = std::make_shared<Muon>(), .parameters = {}, .weight_decay = 0.1, .lr_scale = 4};
  ParameterGroup others{.rule = adamw({}), .parameters = {}, .weight_decay = 0.1};
  for (const NamedTensor& parameter : named_parameters(model)) {
    const bool is_hidden = parameter.name.starts_with("layers.") && parameter.tensor.dim() == 2;
    (is_hidden ? matrices : others).parameters.push_back(parameter);
  }
  return std::make_unique<Optimizer>(std::vector{matrices, others});
}

namespace {

void pretrain(const PretrainConfig& config) {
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
  const auto optimizer = build_muon(*model);
  LrSchedule schedule = build_lr_schedule(config.lr_scheduler, config.training.steps);
  const auto guard = build_outlier_guard(config.optimizer);

  // `state` is what a checkpoint holds. RunContext restores it when the run resumes.
  Progress progress;
  const Budget budget = build_budget(config.training, *model, batch_dim.size);
  const TrainingState state{*model, *optimizer, progress, *loader, precision, guard.get()};
  RunContext run(folder, {config, world, layout, *tokenizer, state, budget, validation.get()});

  while (should_continue_training(progress, budget)) {
    const auto batches = begin_step(run, schedule);
    if (!batches) {
      break;  // the epochs are over
    }
    const auto microbatches = to_microbatches(*batches, run);

    const StepLosses losses = compute_gradients(*model, microbatches, layout, precision);
    const at::Tensor norm = gradient_norm(*model, layout, norm_type(config.training));
    const StepTotals totals = compute_global_losses(losses, norm, run.clock.seconds(), layout);

    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr * schedule.factor(progress.schedule_step);
    const Update update = run_optimizer_step(*optimizer, lr, precision, guard.get(), totals, progress);

    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
  }
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "pre-train a language model from scratch, or continue pre-training"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
