// A custom loss: pretrain.cpp with a z-loss, which keeps the logits small.
//
//   rhea run examples/recipes/z_loss.cpp --config llama3/small dataset.path=my_texts/ job.dump_folder=outputs/z_loss
//
// This loss runs two forward passes per microbatch. To save one, compute both terms from the same logits. Model::logits() holds
// tokens x vocabulary values, which cross_entropy() and Model::token_logprobs() avoid.

#include <rhea/recipe.h>

using namespace rhea;

namespace {

// Cross entropy plus 1e-4 times the squared logarithm of the softmax's denominator.
at::Tensor with_z_loss(Model& model, const Microbatch& batch) {
  const at::Tensor z = model.logits(model.hidden_states(batch.inputs)).logsumexp(-1);
  return cross_entropy(model, batch) + 1e-4 * (z.square() * batch.labels.ne(-100)).sum();
}

void pretrain(const PretrainConfig& config) {
  const World world = build_world(config);
  const PretrainPlan plan(config, world);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, with_z_loss);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);
  }
  end_run(run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    PretrainConfig config;
    if (parse_config(config, {"pretrain", "pre-train with a z-loss"}, argc, argv)) {
      check(config);
      pretrain(config);
    }
  });
}
