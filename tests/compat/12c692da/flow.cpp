// Trains a small Flux to draw Fashion-MNIST's clothes, by flow matching (Lipman et al. 2023), and saves a picture of its samples.
// It does not load the published Flux: a class stands in for the text encoders, and pixels for the VAE's latents.
//
//   rhea cp flow my_flow.cpp
//   rhea run my_flow.cpp job.dump_folder=outputs/flow
//
// The loop is that of pretrain.cpp. Rhea deals out the indices of the images, and the objective fetches them.

#include "flow/fashion_mnist.h"
#include "flow/flow_config.h"
#include "flow/flow_matching.h"
#include "flow/picture.h"

#include <rhea/recipe.h>

using namespace rhea;

namespace {

void train(const flow::FlowConfig& config) {
  const World world = build_world(config);
  const flow::Images images = flow::read_fashion_mnist(config.data);
  const IndexedPlan plan(config, world, images.pixels.size(0), images.hash);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan, flow::build_flux(config.flux));
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);  // restores them when the run resumes

  const Objective objective = flow::flow_objective(images, run);
  run.context().objective = objective;  // of validation

  while (should_continue_training(run)) {
    const auto microbatches = begin_step(run);
    if (microbatches.empty()) {
      break;  // the epochs are over
    }
    const StepLosses losses = compute_gradients(run, microbatches, objective);
    const StepTotals totals = compute_global_losses(run, losses);
    clip_gradients(*model, config.training.max_norm, totals.gradient_norm);
    const double lr = run.learning_rate();
    const Update update = run_optimizer_step(run, lr, totals);

    end_step(run, losses, totals, update, lr);  // log, checkpoint, validate
  }
  end_run(run);  // the model then has the weights with the lowest validation loss

  gather_weights(model.layout());
  if (world.rank() == 0 && !run.progress().stopped && config.samples_per_class > 0) {
    const at::Tensor samples = flow::sample(*model, config.samples_per_class, config.guidance);
    flow::save_picture(samples, config.job.dump_folder + "/samples.png");
  }
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    flow::FlowConfig config;
    if (parse_config(config, {"flow", "train a small Flux on Fashion-MNIST by flow matching"}, argc, argv)) {
      train(config);
    }
  });
}
