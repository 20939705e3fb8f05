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

using namespace rhea;

namespace {

void pretrain(const PretrainConfig& config) {
  const World world = build_world(config);
  const PretrainPlan plan(config, world);  // checks the settings against the run folder, the model and the data
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, cross_entropy);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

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
