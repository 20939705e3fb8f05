// Adds a parameter to the model, and reads the column `label`. Built against 12c692da, it wrote the run `head` of
// tests/data/versions.

#include <rhea/recipe.h>

using namespace rhea;

namespace {

void finetune_with_head(const SftConfig& config) {
  const World world = build_world(config);
  const FinetunePlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  Parameter& head = model->add_parameter("score.weight", {model->shape().dim}, Initializer::zeros());
  materialize(head, world.device(), 1);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);
  HeldOutEvaluator evaluator = build_evaluator(plan, run);

  const LossFunction loss = [&head](Model& trained, const Microbatch& batch) {
    const at::Tensor wanted = per_label(batch, [](const ExampleRecord& example) { return example.number("label"); });
    return ((trained.hidden_states(batch.inputs).matmul(head.tensor) - wanted).square() * batch.labels.ge(0)).sum();
  };
  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    const StepLosses losses = compute_gradients(run, microbatches, loss);
    const StepTotals totals = compute_global_losses(run, losses);
    const double lr = run.learning_rate();
    end_step(run, losses, totals, run_optimizer_step(run, lr, totals), lr);
  }
  end_run(run);
  write_results(plan, evaluator);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    SftConfig config;
    if (parse_finetune_config(config, {"own_head", "fine-tune with a scalar head"}, argc, argv)) {
      finetune_with_head(config);
    }
  });
}
