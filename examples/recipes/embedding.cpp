// A pretrained decoder as a part: it learns text embeddings from pairs of a query and a document, with a contrastive loss.
//
//   rhea run examples/recipes/embedding.cpp model.path=HuggingFaceTB/SmolLM2-135M embedding.pairs=pairs.jsonl
//
// Rhea deals out the indices of the pairs, and the objective tokenizes them. The result is adapter/, or model/ with
// adapter.kind=none, and recipe_parameters.safetensors has the projection and the temperature.

#include "embedding.h"

using namespace rhea;

namespace {

void train(const embedding::EmbeddingConfig& config) {
  const World world = build_world(config);
  const embedding::Pairs pairs = embedding::read_pairs(config.pairs);
  const FinetunePlan plan(config, world, std::ssize(pairs.queries), pairs.hash);
  const DataLoaders loaders = build_loaders(plan);
  TrainableModel model = build_model(plan);
  const embedding::Encoder encoder = embedding::add_encoder(plan, *model, config.dim);
  const auto optimizer = build_optimizer(config.optimizer, trained_parameters(*model));
  TrainingRun run(plan, loaders, model, *optimizer);

  const Objective objective = embedding::contrastive_objective(pairs, encoder, config.candidates);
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

    end_step(run, losses, totals, update, lr);
  }
  end_run(run);  // the model then has the weights with the lowest validation loss
  write_results(plan, run);
}

}  // namespace

int main(int argc, char** argv) {
  run_program([&] {
    embedding::EmbeddingConfig config;
    if (parse_config(config, {"embedding", "train text embeddings on a pretrained model"}, argc, argv)) {
      train(config);
    }
  });
}
