// Registers each kind of state. Built against 3d9d9048, it wrote the run `state` of tests/data/versions.

#include <rhea/recipe.h>

using namespace rhea;

namespace {

void finetune(const FinetuneConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const std::vector<NamedTensor> weights = trained_parameters(*model);
  const auto optimizer = build_optimizer(config.optimizer, weights);
  TrainingRun run(plan, loaders, model, *optimizer);
  HeldOutEvaluator evaluator = build_evaluator(plan, run);

  std::vector<NamedTensor> ema;
  for (const NamedTensor& weight : weights) {
    ema.push_back({weight.name, weight.tensor.detach().clone()});
  }
  at::Tensor loss_sum = ema.front().tensor.new_zeros({1});
  double lr_sum = 0;
  std::int64_t updates = 0;
  run.register_state("ema", ema);
  run.register_state("loss_sum", loss_sum);
  run.register_state("lr_sum", lr_sum);
  run.register_state("updates", updates);

  while (should_continue_training(run)) {
    const StepLosses losses = compute_gradients(run, begin_step(run), cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);
    for (std::size_t i = 0; i < ema.size(); ++i) {
      ema[i].tensor = 0.7 * ema[i].tensor + 0.3 * weights[i].tensor.detach();
    }
    loss_sum += losses.loss_sum.item<double>();
    lr_sum += lr;
    ++updates;
    end_step(run, losses, totals, update, lr);
    evaluate_if_due(run, evaluator);
  }
  end_run(run);
  for (std::size_t i = 0; i < ema.size(); ++i) {
    weights[i].tensor.detach().copy_(ema[i].tensor);
  }
  write_results(plan, evaluator);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    SftConfig config;
    if (parse_finetune_config(config, {"own_state", "fine-tune with registered state"}, argc, argv)) {
      finetune(config);
    }
  });
}
