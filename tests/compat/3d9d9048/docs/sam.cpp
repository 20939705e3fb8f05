// A custom step: pretrain.cpp with sharpness-aware minimization (SAM; Foret et al. 2021) and a config key for its radius.
//
//   rhea run examples/recipes/sam.cpp --config llama3/small dataset.path=my_texts/ job.dump_folder=outputs/sam
//
// It also has its own learning-rate schedule and stopping rule, and prints a sample every 100 steps.
//
// A config may instead derive from PretrainConfig or FinetuneConfig and override declare(). A finished run rejects a change to
// your keys, unless keys.set_affects(Affects::kNothing, {"name"}) says that they do not affect training.

#include <rhea/recipe.h>

#include <cmath>

using namespace rhea;

namespace {

struct SamConfig {
  PretrainConfig base;
  double radius = 0.05;

  void declare(KeyTable& keys) {
    base.declare(keys);
    keys.section("sam", "Sharpness-aware minimization");
    keys.add("radius", &radius, "how far the weights move uphill before the second gradient; 0: ordinary training", at_least(0));
  }
};

// Moves the weights along their gradients. Returns each weight with a copy from before.
std::vector<std::pair<at::Tensor, at::Tensor>> move_uphill(TrainableModel& model, double radius) {
  const double scale = radius / (gradient_norm(*model, model.layout()).item<double>() + 1e-12);
  std::vector<std::pair<at::Tensor, at::Tensor>> moved;
  for (const NamedTensor& parameter : trained_parameters(*model)) {
    if (parameter.tensor.grad().defined()) {
      const at::Tensor weight = parameter.tensor.detach();
      moved.emplace_back(weight, weight.clone());
      weight.add_(parameter.tensor.grad(), scale);
    }
  }
  return moved;
}

void pretrain(const SamConfig& sam) {
  const PretrainConfig& config = sam.base;
  const World world = build_world(config);
  const PretrainPlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  while (should_continue_training(run) && run.progress().skipped_steps < 20) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
    const auto moved = move_uphill(model, sam.radius);
    compute_gradients(run, microbatches, cross_entropy);
    for (const auto& [weight, before] : moved) {
      weight.copy_(before);
    }
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = config.optimizer.lr / std::sqrt(1.0 + static_cast<double>(run.progress().step) / 100.0);
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);
    if (run.progress().step % 100 == 1) {
      print_sample(*model, model.layout(), plan.tokenizer(), 40, static_cast<std::uint64_t>(run.progress().step));
    }
  }
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    SamConfig config;
    if (parse_config(config, {"pretrain", "pre-train with sharpness-aware minimization"}, argc, argv)) {
      check(config.base);
      pretrain(config);
    }
  });
}
